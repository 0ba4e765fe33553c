/*
 * journal_aside - what the kernel takes long to give back is given back beside the loop.
 *
 * Unmapping the bytes of a snapshot takes a millisecond for each ten megabytes. And libraft 0.15
 * ends each segment, so also each snapshot, with an io_destroy() on the loop, which waits 30 ms and
 * more for all processors to pass through the scheduler. It has no hook for that, but makes the
 * call through syscall(3), which a program may define: here it is. Shell.
 */
#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "node/slice/journal/journal_state.h"

/* Whoever maps memory meanwhile waits for one piece at most. A multiple of any size of pages. */
enum { PIECE_BYTES = 1 << 20 };

typedef long syscall_fn(long number, ...);

static _Atomic(syscall_fn *) libc_syscall;
static atomic_int closing;

static bool start(void *(*run)(void *), void *argument)
{
    pthread_t thread;

    return pthread_create(&thread, NULL, run, argument) == 0 && pthread_detach(thread) == 0;
}

/* The size stands in the first bytes. */
static void *free_in_pieces(void *data)
{
    uint8_t *end = (uint8_t *)data + *(size_t *)data;

    for (uint8_t *at = (uint8_t *)data + PIECE_BYTES - (uintptr_t)data % PIECE_BYTES;
         end - at >= PIECE_BYTES; at += PIECE_BYTES) {
        (void)madvise(at, PIECE_BYTES, MADV_DONTNEED);
    }
    free(data);
    return NULL;
}

void journal_aside_free(void *data, size_t size)
{
    if (size >= PIECE_BYTES) {
        *(size_t *)data = size;
    }
    if (size < PIECE_BYTES || !start(free_in_pieces, data)) {
        free(data);
    }
}

void journal_aside_closing(bool begins)
{
    atomic_fetch_add(&closing, begins ? 1 : -1);
}

static void *destroy_context(void *context)
{
    (void)libc_syscall(SYS_io_destroy, context);
    return NULL;
}

/* All of the process call it, also before a sanitizer has begun. Tests of faults have their own. */
long journal_syscall(long number, void *a, long b, long c, long d, long e,
                     long f) __asm__("syscall");

__attribute__((weak, no_sanitize("address", "thread", "undefined"))) long
journal_syscall(long number, void *a, long b, long c, long d, long e, long f)
{
    if (libc_syscall == NULL) {
        libc_syscall = __extension__(syscall_fn *) dlsym(RTLD_NEXT, "syscall");
    }
    if (number == SYS_io_destroy && closing == 0 && start(destroy_context, a)) {
        return 0;
    }
    return libc_syscall(number, a, b, c, d, e, f);
}
