/* Makes each sync of a process wait, for as many milliseconds as the file says that RECOVERKV_SLOW_DISK names: a disk that
   takes so long to be sure. Loaded before libc (LD_PRELOAD). The wait itself is a plain system call, which libraries that
   fake the time do not see. With a negative number, each sync fails with EIO instead. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int wait_for_disk(void)
{
    const char *name = getenv("RECOVERKV_SLOW_DISK");
    char text[16] = {0};
    int file = name ? open(name, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return 0;
    long ms = read(file, text, sizeof text - 1) > 0 ? atol(text) : 0;
    close(file);
    if (ms < 0) { errno = EIO; return -1; }
    if (ms == 0) return 0;
    struct timespec time = {ms / 1000, ms % 1000 * 1000000};
    syscall(SYS_nanosleep, &time, NULL);
    return 0;
}

int fsync(int fd)
{
    if (wait_for_disk() < 0) return -1;
    return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(fd);
}

int fdatasync(int fd)
{
    if (wait_for_disk() < 0) return -1;
    return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(fd);
}
