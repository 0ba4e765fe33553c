#include "node/loop/node_restart.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "proto/base/log.h"

enum { WORDS_MAX = 1024 };

/* The parser has changed main's argv, so the arguments come from the kernel. */
void node_restart(void)
{
    char *words[WORDS_MAX + 1] = {NULL};
    const char *program =
        (const char *)getauxval(AT_EXECFN); /* NOLINT(performance-no-int-to-ptr) */
    FILE *file = fopen("/proc/self/cmdline", "re");
    size_t count = 0;
    size_t size = 0;

    while (file != NULL && count < WORDS_MAX && getdelim(&words[count], &size, '\0', file) > 0) {
        count++;
        size = 0;
    }
    free(words[count]);
    words[count] = NULL;
    if (program != NULL && count > 0 && count < WORDS_MAX) {
        (void)execv(program, words);
    }
    fly_log_error("node.not_restarted", F_STR("error", strerror(errno)),
                  F_STR("hint", "start the node again"));
    for (size_t i = 0; i < count; i++) {
        free(words[i]);
    }
    if (file != NULL) {
        (void)fclose(file);
    }
}
