// A link with delay and loss, for kernels without netem: copies Ethernet frames between two TAP devices that it creates.
// Usage: badlink TAP TAP MILLISECONDS PERCENT    It prints a line when it is ready, and ends with its standard input.
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { CAPACITY = 16384 };

static struct frame { long due; int to, length; char bytes[1600]; } queue[CAPACITY];

static long now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static int tap(const char *name)
{
    struct ifreq request = { .ifr_flags = IFF_TAP | IFF_NO_PI };
    strncpy(request.ifr_name, name, IFNAMSIZ - 1);
    int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request) < 0) { perror(name); exit(1); }
    return fd;
}

int main(int count, char **arguments)
{
    if (count != 5) return 2;
    struct pollfd fds[] = { { tap(arguments[1]), POLLIN, 0 }, { tap(arguments[2]), POLLIN, 0 }, { 0, POLLIN, 0 } };
    int delay = atoi(arguments[3]), loss = atoi(arguments[4]);
    unsigned long head = 0, tail = 0;
    srand(getpid());
    puts("ready");
    fflush(stdout);
    while (!fds[2].revents)
    {
        long wait = head == tail ? 1000 : queue[head % CAPACITY].due - now();
        poll(fds, 3, wait > 0 ? wait : 0);
        for (int from = 0; from < 2; from++)
        {
            while (tail - head < CAPACITY)
            {
                struct frame *frame = &queue[tail % CAPACITY];
                if ((frame->length = read(fds[from].fd, frame->bytes, sizeof frame->bytes)) <= 0) break;
                frame->due = now() + delay;
                frame->to = fds[1 - from].fd;
                if (rand() % 100 >= loss) tail++;
            }
        }

        // A frame that the device does not take is lost, like any other.
        for (; head < tail && queue[head % CAPACITY].due <= now(); head++)
            (void)!write(queue[head % CAPACITY].to, queue[head % CAPACITY].bytes, queue[head % CAPACITY].length);
    }

    return 0;
}
