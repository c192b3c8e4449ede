/* Hides pauses from a process, as a hypervisor does that stops a guest's clocks. RECOVERKV_HIDDEN_TIME names a file with
   the nanoseconds that are hidden so far, as a 64-bit number. It must change only while the process is stopped. Loaded
   before libc and before libfaketime (LD_PRELOAD). */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL

static const int64_t none;
static const volatile int64_t *hidden = &none;

/* Other libraries may call before the constructor has run. */
#define NEXT(function) \
    ({ static __typeof__(function) *next; next ? next : (next = dlsym(RTLD_NEXT, #function)); })

__attribute__((constructor)) static void map_file(void)
{
    const char *name = getenv("RECOVERKV_HIDDEN_TIME");
    int file = name ? open(name, O_RDONLY | O_CLOEXEC) : -1;
    hidden = mmap(NULL, sizeof *hidden, PROT_READ, MAP_SHARED, file, 0);
    if (hidden == MAP_FAILED) abort();
    close(file);
}

static struct timespec add(struct timespec time, int64_t nanoseconds)
{
    time.tv_sec += nanoseconds / SECOND;
    time.tv_nsec += nanoseconds % SECOND;
    if (time.tv_nsec < 0) time.tv_sec--, time.tv_nsec += SECOND;
    if (time.tv_nsec >= SECOND) time.tv_sec++, time.tv_nsec -= SECOND;
    return time;
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int counts_cpu = clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID;
    for (;;) {
        int64_t before = *hidden;
        if (NEXT(clock_gettime)(clock, time) != 0) return -1;
        /* A pause fell between the two readings. */
        if (*hidden != before) continue;
        if (!counts_cpu) *time = add(*time, -before);
        return 0;
    }
}

int gettimeofday(struct timeval *restrict time, void *restrict zone)
{
    struct timespec now;
    if (clock_gettime(CLOCK_REALTIME, &now) != 0) return -1;
    TIMESPEC_TO_TIMEVAL(time, &now);
    return 0;
}

/* The kernel compares a deadline with its own clocks. */
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline)
{
    struct timespec real = add(*deadline, *hidden);
    return NEXT(pthread_cond_timedwait)(condition, mutex, &real);
}

/* A P/Invoke searches the handle of libc, and would bypass this library. It gets this one, which depends on libc. */
void *dlopen(const char *name, int flags)
{
    Dl_info own;
    if (name && strcmp(name, "libc.so.6") == 0 && dladdr(&none, &own)) name = own.dli_fname;
    return NEXT(dlopen)(name, flags);
}
