import { testForcedPromotions } from "./forced-promotion.ts";

testForcedPromotions(2);
