/*
 * Replaces the system's functions with ours in calls made by the executable itself, including
 * its SQLite. Bun compiles this file, so there are no headers.
 */
typedef long i64;
typedef unsigned long u64;
typedef unsigned int u32;

extern u64 getauxval(u64 type);
extern int mprotect(void *start, u64 bytes, int protection);
extern int strcmp(const char *one, const char *other);
extern int *__errno_location(void);
extern i64 pwrite64(int handle, const void *bytes, u64 length, i64 position);
extern int fsync(int handle);
extern int fdatasync(int handle);

static void (*wrote)(int handle, double position, double length);
static int (*synced)(int handle);

static i64 write_at(int handle, const void *bytes, u64 length, i64 position) {
  i64 written = pwrite64(handle, bytes, length, position);
  if (written > 0) wrote(handle, position, written);
  return written;
}

static int sync_file(int handle) {
  int error = synced(handle);
  if (error == 0) return 0;
  *__errno_location() = error;
  return -1;
}

/* As in elf.h. */
struct Segment { u32 type, flags; u64 offset, address, physical, file_bytes, bytes, alignment; };
struct Tag { u64 tag, value; };
struct Relocation { u64 place, info, addend; };
struct Symbol { u32 name; unsigned char info, other; unsigned short section; u64 value, size; };
enum { AT_PHDR = 3, AT_PHNUM = 5, AT_PAGESZ, PT_DYNAMIC = 2, PT_PHDR = 6 };
enum { DT_PLTRELSZ = 2, DT_STRTAB = 5, DT_SYMTAB, DT_RELA, DT_RELASZ, DT_JMPREL = 23, TAGS };

static u64 base;
static u64 tags[TAGS];

static void read_tags(void) {
  struct Segment *segments = (void *)getauxval(AT_PHDR);
  u64 count = getauxval(AT_PHNUM);
  struct Tag *tag = 0;
  for (u64 i = 0; i < count; i++)
    if (segments[i].type == PT_PHDR) base = (u64)segments - segments[i].address;
  for (u64 i = 0; i < count; i++)
    if (segments[i].type == PT_DYNAMIC) tag = (void *)(base + segments[i].address);
  for (; tag && tag->tag; tag++)
    if (tag->tag < TAGS) tags[tag->tag] = tag->value;
}

/* Replaces the function's address wherever the loader put it. Returns the number of places. */
static int replace(const char *name, void *function, int table, int size) {
  struct Symbol *symbols = (void *)tags[DT_SYMTAB];
  struct Relocation *each = (void *)tags[table];
  struct Relocation *end = (void *)(tags[table] + tags[size]);
  u64 page = getauxval(AT_PAGESZ);
  int replaced = 0;
  for (; each < end; each++) {
    u32 symbol = each->info >> 32;
    if (symbol == 0 || strcmp((char *)tags[DT_STRTAB] + symbols[symbol].name, name)) continue;
    u64 place = base + each->place;
    if (mprotect((void *)(place & -page), page, 3)) return 0;
    *(void **)place = function;
    replaced++;
  }
  return replaced;
}

static int replace_all(const char *name, void *function) {
  return replace(name, function, DT_RELA, DT_RELASZ) + replace(name, function, DT_JMPREL, DT_PLTRELSZ);
}

/* Returns 0 if one of the functions can't be found. */
int intercept(void *on_write, void *on_sync) {
  wrote = on_write;
  synced = on_sync;
  read_tags();
  return replace_all("pwrite64", write_at) && replace_all("fsync", sync_file) &&
         replace_all("fdatasync", sync_file);
}

void restore(void) {
  replace_all("pwrite64", pwrite64);
  replace_all("fsync", fsync);
  replace_all("fdatasync", fdatasync);
}
