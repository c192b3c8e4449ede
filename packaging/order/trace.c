// Preloaded into the native program by train.sh, on linux-x64. It puts a breakpoint on each method, and appends the
// method's address to a file at its first call. SIGUSR2 starts the next phase, in which every method counts again.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

enum { MaxMethods = 1 << 20, Breakpoint = 0xCC, Page = 4096 };

// In ascending order. The program is not position-independent, so these are the addresses of its symbols.
static uintptr_t methods[MaxMethods];
static unsigned char first_bytes[MaxMethods];
static size_t count;
static int trace;

static int compare(const void *one, const void *other) {
  uintptr_t a = *(const uintptr_t *)one, b = *(const uintptr_t *)other;
  return (a > b) - (a < b);
}

static void record(uintptr_t address) {
  if (write(trace, &address, sizeof address) < 0) abort();
}

static void on_call(int signal, siginfo_t *info, void *context) {
  greg_t *next = &((ucontext_t *)context)->uc_mcontext.gregs[REG_RIP];
  uintptr_t address = --*next;
  uintptr_t *method = bsearch(&address, methods, count, sizeof address, compare);
  if (!method) abort();
  *(unsigned char *)address = first_bytes[method - methods];
  record(address);
}

// The address 0 marks the start of a phase.
static void on_phase(int signal) {
  record(0);
  for (size_t i = 0; i < count; i++) *(unsigned char *)methods[i] = Breakpoint;
}

__attribute__((constructor)) static void start(void) {
  if (strcmp(program_invocation_short_name, "recoverkv") != 0) return;
  char path[4096];
  snprintf(path, sizeof path, "%s/methods", getenv("ORDER_DIRECTORY"));
  FILE *list = fopen(path, "r");
  while (list && count < MaxMethods && fscanf(list, "%lx", &methods[count]) == 1) count++;
  snprintf(path, sizeof path, "%s/%d.trace", getenv("ORDER_DIRECTORY"), getpid());
  trace = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  uintptr_t from = methods[0] / Page * Page;
  if (count == 0 || trace < 0
      || mprotect((void *)from, methods[count - 1] + 1 - from, PROT_READ | PROT_WRITE | PROT_EXEC) != 0) {
    perror("cannot trace the program");
    exit(1);
  }

  fclose(list);
  for (size_t i = 0; i < count; i++) first_bytes[i] = *(unsigned char *)methods[i];
  sigaction(SIGTRAP, &(struct sigaction){.sa_sigaction = on_call, .sa_flags = SA_SIGINFO}, NULL);
  sigaction(SIGUSR2, &(struct sigaction){.sa_handler = on_phase, .sa_flags = SA_RESTART}, NULL);
  on_phase(0);
}
