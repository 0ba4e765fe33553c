/*
 * flyrpc_static - what the statically linked client has in addition. It must never load a shared
 * library of the system that it runs on, because that library would need another C library.
 */
#include <netdb.h>
#include <nss.h>
#include <openssl/crypto.h>
#include <stddef.h>

#include "proto/base/check.h"

/* The linker sends the calls of OpenSSL, and those of the C library itself, to these functions. */
void *refuse_dlopen(const char *name, int mode) __asm__("__wrap_dlopen");
void *refuse_libc_dlopen(const char *name, int mode) __asm__("__wrap___libc_dlopen_mode")
    __attribute__((alias("__wrap_dlopen")));

void *refuse_dlopen(const char *name, int mode)
{
    (void)name;
    (void)mode;
    return NULL;
}

/* nsswitch.conf and openssl.cnf may name modules. The services "files" and "dns" are built in. */
__attribute__((constructor)) static void ignore_system_modules(void)
{
    FLY_CHECK(__nss_configure_lookup("hosts", "files dns") == 0);
    FLY_CHECK(OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL) == 1);
}
