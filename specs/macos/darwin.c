/* Gives a Linux process some rules of Darwin's kernel. Load it with LD_PRELOAD; docs/internals/platforms.md lists the
   differences that it does not imitate. It cannot reach code that asks for the operating system, such as the call of
   F_FULLFSYNC.

   RecoverKV's calls into the C library differ on macOS as follows:
   - open and fcntl are variadic, and arm64 passes such arguments on the stack, so RecoverKV passes none.
   - O_CLOEXEC, EAGAIN, EDQUOT, ENOTSUP, the clocks and some signals have other numbers.
   - Clients read CLOCK_MONOTONIC_RAW, which counts sleep there, in place of CLOCK_BOOTTIME.
   - In the result of getaddrinfo, ai_addr and ai_canonname change places.
   - poll reports a closed pipe only if an event is requested. For sockets, .NET chooses select.
   - There is no sync_file_range, fallocate or malloc_trim.
   - There is no statx, so root's commands do not give their files to the owner of a data directory with fchownat.
   - access, write, fsync, nanosleep, kill, signal, tcgetpgrp, getpgrp and _exit do not differ for the arguments in
     use. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static int fail(int error) {
    errno = error;
    return -1;
}

static int lock_whole_file(int file, int command, short type) {
    struct flock range = { .l_type = type };
    return fcntl(file, command, &range);
}

/* Darwin keeps flock and fcntl locks in one list, so they conflict, even within a process. On Linux, an open file
   description lock has the owner of an flock lock and conflicts with fcntl locks, so each flock takes one too.
   Such a lock needs the matching access mode. A read-only descriptor therefore holds a shared lock in place of an
   exclusive one, and the shared lock of a write-only descriptor is checked but not held. */
int flock(int file, int operation) {
    if (syscall(SYS_flock, file, operation) != 0) return -1;
    if (operation & LOCK_UN) {
        lock_whole_file(file, F_OFD_SETLK, F_UNLCK);
        return 0;
    }

    short type = operation & LOCK_EX ? F_WRLCK : F_RDLCK;
    int waits = !(operation & LOCK_NB), set = waits ? F_OFD_SETLKW : F_OFD_SETLK;
    struct flock holder = { .l_type = type };
    int conflicts = !waits && fcntl(file, F_OFD_GETLK, &holder) == 0 && holder.l_type != F_UNLCK;
    if ((fcntl(file, F_GETFL) & O_ACCMODE) == O_RDONLY) type = F_RDLCK;
    if (!conflicts && (lock_whole_file(file, set, type) == 0 || errno != EAGAIN)) return 0;
    syscall(SYS_flock, file, LOCK_UN);
    return fail(EWOULDBLOCK);
}

/* A socket that is shut down in both directions, as after a reset, takes no options. */
int setsockopt(int socket, int level, int name, const void *value, socklen_t length) {
    struct pollfd state = { .fd = socket, .events = POLLRDHUP };
    if (poll(&state, 1, 0) == 1 && state.revents & POLLHUP && state.revents & POLLRDHUP) return fail(EINVAL);
    return syscall(SYS_setsockopt, socket, level, name, value, length);
}

/* Of 127.0.0.0/8, the loopback interface has only 127.0.0.1. */
int bind(int socket, const struct sockaddr *address, socklen_t length) {
    if (address->sa_family == AF_INET) {
        in_addr_t host = ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr);
        if (host >> 24 == IN_LOOPBACKNET && host != INADDR_LOOPBACK) return fail(EADDRNOTAVAIL);
    }

    return syscall(SYS_bind, socket, address, length);
}
