import { testForcedPromotions } from "./forced-promotion.ts";

testForcedPromotions(50);
