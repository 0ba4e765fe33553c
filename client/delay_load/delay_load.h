/*
 * delay_load - loads a shared library at the first call of one of its functions.
 *
 * Loading all of flyrpc's libraries takes longer than most commands run, and makes each fork and
 * the exit slower. write_stubs therefore defines each function of such a library as a stub,
 * which the linker prefers to the library. The callers need no change, and the library stays the
 * system's, with its security updates. A library's variables have no stubs.
 */
#ifndef FLY_CLIENT_DELAY_LOAD_DELAY_LOAD_H
#define FLY_CLIENT_DELAY_LOAD_DELAY_LOAD_H

/* The stubs define and read these in assembly. */
struct delayed_function {
    void *_Atomic address; /* NULL: not yet resolved */
    const char *soname;
    char name[];
};

/* Loads the library and stores the function's address, or ends the program with a message. */
void *delay_load_resolve(struct delayed_function *function);

#if defined(__x86_64__)
#define DELAYED_JUMP "endbr64\n lea 1f(%rip), %r11\n jmp delay_load_call\n"
#elif defined(__aarch64__)
#define DELAYED_JUMP "bti c\n adrp x17, 1f\n add x17, x17, :lo12:1f\n b delay_load_call\n"
#endif

/* Each stub has its own sections, so that the linker drops those that nothing calls. */
#define DELAYED(soname, name)                                                                      \
    __asm__(".pushsection .text.delayed." name ",\"ax\"\n"                                         \
            ".globl " name "\n .hidden " name "\n .type " name ",%function\n .balign 4\n" name     \
            ":\n" DELAYED_JUMP ".section .data.delayed." name ",\"aw\"\n"                          \
            ".balign 8\n 1: .quad 0, 2f\n .asciz \"" name "\"\n 2: .asciz \"" soname "\"\n"        \
            ".popsection");

#endif
