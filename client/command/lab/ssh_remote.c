#include "client/command/lab/ssh_remote.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/command/reserve/hold_variables.h"
#include "proto/base/check.h"
#include "proto/base/shell_word.h"

#define RUN "\"${SHELL:-sh}\" \"$@\""

/* Dropbear's process belongs to root, and may not be signalled. `pkill -s` also finds the jobs that
 * have a group of their own, as below `timeout`. A command that ends by itself may leave daemons,
 * as under ssh. */
static const char watched[] =
    "connected() { kill -0 $PPID 2>/dev/null || [ -d /proc/$PPID ]; }; "
    "stop() { pkill -$1 -s $$ || kill -$1 -$$; }; "
    "(trap \"\" TERM; while connected; do sleep 0.5 || sleep 1; done; "
    "stop TERM; sleep 1; stop KILL) </dev/null >/dev/null 2>&1 & " RUN "; "
    "set -- $? $! ; connected && kill -KILL $2; exit $1";

static void put_word(FILE *out, const char *word)
{
    (void)fputc(' ', out);
    text_put_shell_word(out, word);
}

static void put_variables(FILE *out)
{
    const char *gpus = getenv("FLY_DEVICES_GPU");

    for (char **at = environ; *at != NULL; at++) {
        if (hold_variables_include(*at)) {
            put_word(out, *at);
        }
    }
    if (gpus != NULL && gpus[0] != '\0') {
        /* By default CUDA numbers the fastest card first, whereas nvidia-smi counts by bus. */
        (void)fputs(" CUDA_DEVICE_ORDER=PCI_BUS_ID CUDA_VISIBLE_DEVICES=", out);
        text_put_shell_word(out, gpus);
    }
}

static void put_program(FILE *out, char *const *program)
{
    char *code = NULL;
    size_t size = 0;
    FILE *words = open_memstream(&code, &size);

    FLY_CHECK(words != NULL);
    for (char *const *at = program; *at != NULL; at++) {
        put_word(words, *at);
    }
    FLY_CHECK(fclose(words) == 0);
    put_word(out, "-c");
    put_word(out, program[1] == NULL ? program[0] : code);
    free(code);
}

char *ssh_remote_line(char *const *program, bool has_terminal)
{
    char *line = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&line, &size);

    FLY_CHECK(out != NULL);
    (void)fputs("exec env", out);
    put_variables(out);
    (void)fputs(" sh -c", out);
    put_word(out, has_terminal ? "exec " RUN : watched);
    put_word(out, "flyrpc-ssh");
    if (program == NULL || program[0] == NULL) {
        put_word(out, "-l");
    } else {
        put_program(out, program);
    }
    FLY_CHECK(fclose(out) == 0);
    return line;
}
