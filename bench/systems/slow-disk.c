/*
 * slow-disk MICROSECONDS COUNTS PROGRAM ARGUMENT...
 *
 * Becomes PROGRAM, in which every sync and every write with O_DSYNC takes that much longer, in all
 * threads and children. A preloaded library would miss the system calls that Bun makes directly, so
 * a seccomp filter hands them to a helper process. It needs Linux 5.19, and no privileges.
 *
 * The filter sees a descriptor's number, but not its flags. The helper therefore opens each file
 * with O_DSYNC itself and gives it a high number, so that all other writes keep their speed.
 */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/openat2.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

/* The program must have fewer open files and connections than this. */
enum { FIRST_SYNCED_HANDLE = 900 };

static int listener, delay_micros;
static pid_t program;
/* The file COUNTS. A write to it for each call would give the real syncs more to do. */
static struct { _Atomic unsigned main_thread, other_threads, synced_writes; } *counts;

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define SKIP_UNLESS(test, value, count) BPF_JUMP(BPF_JMP | test | BPF_K, value, 0, count)
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define NOTIFY BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)
#define HOLD(call) SKIP_UNLESS(BPF_JEQ, call, 1), NOTIFY
#define HOLD_IF(call, argument, test, value) \
  SKIP_UNLESS(BPF_JEQ, call, 4), LOAD(args[argument]), SKIP_UNLESS(test, value, 1), NOTIFY, ALLOW
#define HOLD_WRITE(call) HOLD_IF(call, 0, BPF_JGE, FIRST_SYNCED_HANDLE)

static void install_filter(void) {
  struct sock_filter rules[] = {
      LOAD(nr),
      HOLD(SYS_fsync),
      HOLD(SYS_fdatasync),
      HOLD_IF(SYS_openat, 2, BPF_JSET, O_DSYNC),
      HOLD_WRITE(SYS_write),
      HOLD_WRITE(SYS_writev),
      HOLD_WRITE(SYS_pwrite64),
      HOLD_WRITE(SYS_pwritev),
      HOLD_WRITE(SYS_pwritev2),
      ALLOW,
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  /* As on a real disk, a signal does not interrupt the wait. */
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
  if (listener < 0) err(1, "seccomp");
}

static int free_synced_handle(pid_t caller) {
  for (int handle = FIRST_SYNCED_HANDLE;; handle++) {
    char path[64];
    sprintf(path, "/proc/%d/fdinfo/%d", caller, handle);
    if (access(path, F_OK) != 0) return handle;
  }
}

/* Opens the file that the call names. The filter covers the helper too, but not openat2. */
static int open_for(const struct seccomp_notif *call) {
  char name[PATH_MAX] = "", path[PATH_MAX + 64];
  struct iovec to = {name, sizeof name - 1}, from = {(void *)call->data.args[1], sizeof name - 1};
  if (process_vm_readv(call->pid, &to, 1, &from, 1, 0) < 0) return -1;
  int directory = call->data.args[0], flags = call->data.args[2];
  if (directory == AT_FDCWD) sprintf(path, "/proc/%d/cwd/%s", call->pid, name);
  else sprintf(path, "/proc/%d/fd/%d/%s", call->pid, directory, name);
  struct open_how how = {.flags = flags, .mode = flags & O_CREAT ? call->data.args[3] & 07777 : 0};
  return syscall(SYS_openat2, AT_FDCWD, name[0] == '/' ? name : path, &how, sizeof how);
}

static void answer_open(struct seccomp_notif *call) {
  struct seccomp_notif_addfd copy = {
      .id = call->id,
      .flags = SECCOMP_ADDFD_FLAG_SETFD | SECCOMP_ADDFD_FLAG_SEND,
      .newfd = free_synced_handle(call->pid),
      .newfd_flags = call->data.args[2] & O_CLOEXEC,
  };
  int handle = open_for(call);
  copy.srcfd = handle;
  if (handle < 0 || ioctl(listener, SECCOMP_IOCTL_NOTIF_ADDFD, &copy) < 0) {
    struct seccomp_notif_resp failure = {.id = call->id, .error = -errno};
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &failure);
  }
  if (handle >= 0) close(handle);
  free(call);
}

/* Each call has a thread, because a disk serves several syncs at once. */
static void *delay(void *argument) {
  struct seccomp_notif *call = argument;
  if (call->data.nr != SYS_fsync && call->data.nr != SYS_fdatasync) counts->synced_writes++;
  else if ((pid_t)call->pid == program) counts->main_thread++;
  else counts->other_threads++;
  usleep(delay_micros);
  struct seccomp_notif_resp proceed = {.id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &proceed);
  free(call);
  return NULL;
}

static void serve(void) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  while (getppid() == program) {
    struct seccomp_notif *call = calloc(1, sizeof *call);
    pthread_t thread;
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, call) < 0) free(call);
    else if (call->data.nr == SYS_openat) answer_open(call);
    else if (pthread_create(&thread, NULL, delay, call) == 0) pthread_detach(thread);
    else errx(1, "cannot start a thread");
  }
  exit(0);
}

int main(int count, char **words) {
  if (count < 4) errx(2, "usage: slow-disk MICROSECONDS COUNTS PROGRAM ARGUMENT...");
  delay_micros = atoi(words[1]);
  int file = open(words[2], O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (file < 0 || ftruncate(file, sizeof *counts) < 0) err(1, "%s", words[2]);
  counts = mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (counts == MAP_FAILED) err(1, "%s", words[2]);
  program = getpid();
  install_filter();
  pid_t helper = fork();
  if (helper < 0) err(1, "fork");
  if (helper == 0) serve();
  /* The helper reads the names of files from this process. */
  prctl(PR_SET_PTRACER, helper);
  execvp(words[3], words + 3);
  err(1, "%s", words[3]);
}
