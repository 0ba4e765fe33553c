#include "client/source/image/libarchive.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <string.h>

const struct libarchive *libarchive_load(void)
{
    static struct libarchive functions;
    static bool is_loaded;
    void *library = is_loaded ? NULL : dlopen("libarchive.so.13", RTLD_LAZY);

    if (library != NULL) {
        void *function = NULL;
        is_loaded = true;
#define LOAD(name)                                                                                 \
    function = dlsym(library, #name);                                                              \
    memcpy(&functions.name, &function, sizeof function);                                           \
    is_loaded = is_loaded && function != NULL;
        LIBARCHIVE_FUNCTIONS(LOAD)
#undef LOAD
    }
    return is_loaded ? &functions : NULL;
}
