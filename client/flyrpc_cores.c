/*
 * flyrpc_cores - tells libnng that this computer has one core.
 *
 * libnng 1.5 starts up to three threads for each core, and has no setting for that. A client's few
 * connections need no more than its smallest pools. The loader prefers this function to the C
 * library's.
 */
#include <unistd.h>

long libc_sysconf(int name) __asm__("__sysconf");

long sysconf(int name)
{
    return name == _SC_NPROCESSORS_ONLN ? 1 : libc_sysconf(name);
}
