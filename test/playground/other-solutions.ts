/** Second solutions, by the number of their challenge, which take another way to the goals. */
export const OTHER_SOLUTIONS: Readonly<Record<number, string>> = {
  2:
    "write 1 A x; deliver A-C-entries; deliver C-A-acknowledge; read 1 B x local; " +
    "read 1 A x local",
  3: "write 1 A x; play; write 1 A x; read 1 A x local; read 1 B x local",
  6:
    "write 1 A x; hold A-C-entries; deliver A-B-entries; hold B-A-acknowledge; wait; wait; wait; " +
    "read 1 B x local",
  8: "isolate B; write 1 A x; play; force B; play",
  11: "write 1 A x; hold A-B-entries; play; crash A; crash C; promote B; play",
  12: "write 1 A x; play; delete 1 A x; hold A-B-entries; play; wait; drop A-B-entries; play",
};
