// Simulates a slower disk for Node.js and LevelDB. Loaded with LD_PRELOAD, it sleeps before every fsync, every fdatasync
// and every positional write to a file that has O_DSYNC. Go bypasses the C library, so it uses the package slowsync.
// Compile with -DDELAY_US=microseconds.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static __typeof__(fsync) *real_fsync;
static __typeof__(fdatasync) *real_fdatasync;
static __typeof__(pwrite64) *real_pwrite64;
static __typeof__(pwritev64) *real_pwritev64;

__attribute__((constructor)) static void find_real_functions(void) {
  real_fsync = dlsym(RTLD_NEXT, "fsync");
  real_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
  real_pwrite64 = dlsym(RTLD_NEXT, "pwrite64");
  real_pwritev64 = dlsym(RTLD_NEXT, "pwritev64");
}

static void delay(void) {
  struct timespec left = {DELAY_US / 1000000, DELAY_US % 1000000 * 1000L};
  while (nanosleep(&left, &left) != 0 && errno == EINTR) {
  }
}

static void delay_if_synchronous(int fd) {
  int flags = fcntl(fd, F_GETFL);
  if (flags != -1 && (flags & O_DSYNC)) delay();
}

int fsync(int fd) {
  delay();
  return real_fsync(fd);
}

int fdatasync(int fd) {
  delay();
  return real_fdatasync(fd);
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t position) {
  delay_if_synchronous(fd);
  return real_pwrite64(fd, bytes, length, position);
}

ssize_t pwritev64(int fd, const struct iovec *buffers, int count, off64_t position) {
  delay_if_synchronous(fd);
  return real_pwritev64(fd, buffers, count, position);
}
