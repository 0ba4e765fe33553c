#include "client/delay_load/delay_load.h"

#include <dlfcn.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/output/exits.h"
#include "proto/base/program.h"

/* The kernel frees OpenSSL's tables at the exit anyway, and far sooner. Only the first call into
 * OpenSSL can ask for that. */
static void skip_openssl_cleanup(void *library)
{
    void *address = dlsym(library, "OPENSSL_init_crypto");
    __typeof__(OPENSSL_init_crypto) *init = NULL;

    if (address != NULL) {
        memcpy(&init, &address, sizeof init);
        (void)init(OPENSSL_INIT_NO_ATEXIT, NULL);
    }
}

void *delay_load_resolve(struct delayed_function *function)
{
    const int saved = errno;
    void *library = dlopen(function->soname, RTLD_LAZY);
    void *address = library != NULL ? dlsym(library, function->name) : NULL;

    if (address == NULL) {
        fly_program_say("cannot load a library: %s", dlerror());
        _exit(EXIT_ERROR); /* other threads may be running */
    }
    skip_openssl_cleanup(library);
    function->address = address;
    errno = saved;
    return address;
}

/* Jumps to the function that a stub has named in a scratch register. The first call saves all
 * registers that can hold an argument, and resolves it. */
__asm__(".pushsection .text\n .globl delay_load_call\n .hidden delay_load_call\n .balign 4\n"
        "delay_load_call:\n"
#if defined(__x86_64__)
        "cmpq $0, (%r11)\n je 1f\n jmp *(%r11)\n"
        "1: .irp r, rax, rdi, rsi, rdx, rcx, r8, r9\n push %\\r\n .endr\n"
        "sub $128, %rsp\n"
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7\n movaps %xmm\\n, 16*\\n(%rsp)\n .endr\n"
        "mov %r11, %rdi\n call delay_load_resolve\n mov %rax, %r11\n"
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7\n movaps 16*\\n(%rsp), %xmm\\n\n .endr\n"
        "add $128, %rsp\n"
        ".irp r, r9, r8, rcx, rdx, rsi, rdi, rax\n pop %\\r\n .endr\n"
        "jmp *%r11\n"
#elif defined(__aarch64__)
        "ldar x16, [x17]\n cbz x16, 1f\n br x16\n"
        "1: stp x29, x30, [sp, -224]!\n mov x29, sp\n"
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8\n str x\\n, [sp, 16+8*\\n]\n .endr\n"
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7\n str q\\n, [sp, 96+16*\\n]\n .endr\n"
        "mov x0, x17\n bl delay_load_resolve\n mov x16, x0\n"
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7\n ldr q\\n, [sp, 96+16*\\n]\n .endr\n"
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8\n ldr x\\n, [sp, 16+8*\\n]\n .endr\n"
        "ldp x29, x30, [sp], 224\n br x16\n"
#endif
        ".popsection");
