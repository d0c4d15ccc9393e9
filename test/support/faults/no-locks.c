/* With LD_PRELOAD, every file lock fails with the errno that LOCK_ERROR is defined as. */
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { F_GETLK = 5, F_SETLKW = 7 };

int fcntl(int handle, int command, long argument) {
  if (command < F_GETLK || command > F_SETLKW) return syscall(SYS_fcntl, handle, command, argument);
  errno = LOCK_ERROR;
  return -1;
}

int fcntl64(int handle, int command, long argument) { return fcntl(handle, command, argument); }
