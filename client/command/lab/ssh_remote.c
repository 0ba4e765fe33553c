#include "client/command/lab/ssh_remote.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/command/reserve/hold_variables.h"
#include "proto/base/check.h"
#include "proto/base/shell_word.h"

/* - Dropbear's process belongs to root, and may not be signalled.
 * - OpenSSH starts a session for the command, and Dropbear for the connection. Any other session
 *   may contain the server itself, so only our process group ends then.
 * - The session also has the jobs with a group of their own, as below `timeout`. BusyBox often
 *   lacks pkill, and `others` then finds those groups.
 * - `pgrep sleep` must not find the pause. bash and BusyBox wait for a pipe, after a first line has
 *   shown that they can. dash cannot, and runs sleep under another name, which BusyBox's refuses.
 * - A command that ends by itself may leave daemons, as under ssh. */
static const char before_command[] =
    "connected() { kill -0 $PPID 2>/dev/null || [ -d /proc/$PPID ]; }; "
    "(trap \"\" TERM; read -r l </proc/self/stat; set -- ${l##*) }; g=$3 s=$4; "
    "others() { d=$g; for f in /proc/[0-9]*/stat; do read -r l <$f && set -- $1 ${l##*) } && "
    "[ $5 = $s ] && case \" $d \" in *\" $4 \"*) ;; *) d=\"$d $4\"; kill -$1 -$4;; esac; done; }; "
    "stop() { case $s in \"\"|$$|$PPID) pkill -$1 -s 0 || { others $1; kill -$1 0; };; "
    "*) kill -$1 -$$;; esac; }; "
    "nap() { echo x | { l=; read -t 0.5 l <&4; [ \"$l\" = x ] && ! read -t 0.5 l <&4; } "
    "4<>/proc/self/fd/0 || (cd /proc/self/fd && exec ./3 0.5 3<\"$(command -v sleep)\") || "
    "sleep 0.5 || sleep 1; }; "
    "while connected; do nap; done; stop TERM; sleep 1; stop KILL"
    ") </dev/null >/dev/null 2>&1 & (";
static const char after_command[] = "); set -- $? $!; connected && kill -KILL $2; exit $1";

/* - The signal's number depends on the architecture.
 * - 8 is the bit of SIGILL, and 8216 adds those of SIGTRAP and SIGALRM: see descendants.c.
 * - `a` lists the processes with a handler below them.
 * - A process may overwrite its environment, so its ancestors' marks count too. */
static const char send_warning[] =
    "n=1; while [ $n -lt 32 ] && [ \"$(kill -l $n)\" != USR1 ]; do n=$((n+1)); done; "
    "look() { i=$1; read -r l </proc/$i/stat && set -- ${l##*) } || return; "
    "u=$2 c=$(((${32} | (${30} & 8 ? 0 : ${30})) >> (n-1) & 1)); "
    "case $a in */$i/*) [ $((${32} & 8216)) != 8216 ] || c=0;; esac; }; "
    "handles() { p=${1#/proc/}; [ -O $1 ] && look $p && [ $c = 1 ]; }; "
    "for t in 1 2 3 4 5 6 7 8 9 10; do s= a=; m=$(grep -l $mark /proc/[0-9]*/environ); "
    "for d in /proc/[0-9]*; do handles $d || continue; "
    "while [ $u -gt 1 ] && a=$a/$u/ && look $u; do :; done; done; "
    "for d in /proc/[0-9]*; do handles $d || continue; "
    "q=$p h= top=; while [ $q -gt 1 ] && look $q; do [ $c = 0 ] || h=$q; "
    "case $m in */$q/*) top=$h;; esac; q=$u; done; "
    "[ \"$top\" = $p ] && s=\"$s $p\"; done; "
    "[ \"$s\" ] && kill -USR1 $s && exit; sleep 1; done 2>/dev/null; exit 1";

/* Finds this program's remote processes among those of the account's other jobs. */
static uint64_t job_mark(void)
{
    static uint64_t mark;

    FLY_CHECK(mark != 0 || getrandom(&mark, sizeof mark, 0) == (ssize_t)sizeof mark);
    return mark;
}

static void put_word(FILE *out, const char *word)
{
    (void)fputc(' ', out);
    text_put_shell_word(out, word);
}

static bool is_set(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0';
}

static void put_variables(FILE *out)
{
    (void)fprintf(out, "unset __ ___; export SSH_JOB_MARK=%016" PRIx64, job_mark());
    for (char **at = environ; *at != NULL; at++) {
        if (hold_variables_include(*at)) {
            put_word(out, *at);
        }
    }
    if (is_set("FLY_DEVICES_GPU")) {
        /* By default CUDA numbers the fastest card first, whereas nvidia-smi counts by bus. */
        (void)fputs(" CUDA_DEVICE_ORDER=PCI_BUS_ID CUDA_VISIBLE_DEVICES=", out);
        text_put_shell_word(out, getenv("FLY_DEVICES_GPU"));
    } else if (is_set("FLY_SHARE")) {
        (void)fputs(" CUDA_VISIBLE_DEVICES=", out); /* unset would mean all */
    }
    (void)fputs("; ", out);
}

static void put_command(FILE *out, char *const *program, bool joins)
{
    if (program == NULL || program[0] == NULL) {
        (void)fputs("exec \"${SHELL:-sh}\" -l", out);
        return;
    }
    const bool is_line = joins || program[1] == NULL;
    (void)fputs(is_line ? "exec \"${SHELL:-sh}\" -c " : "", out);
    for (char *const *at = program; *at != NULL; at++) {
        (void)fputs(at == program ? "" : is_line ? "\" \"" : " ", out);
        text_put_shell_word(out, *at);
    }
}

/* As a format for printf, which every shell takes literally between single quotes. */
static void put_encoded(FILE *out, const char *script)
{
    for (const unsigned char *c = (const unsigned char *)script; *c != '\0'; c++) {
        const bool is_plain = *c >= ' ' && *c <= '~' && strchr("'\\!%", *c) == NULL;
        (void)fprintf(out, is_plain ? "%c" : "\\%03o", *c);
    }
}

/* Frees the script. Even `eval` is in a variable, or `pkill -f eval` would find the shell. */
static char *line_of(char *script)
{
    char *line = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&line, &size);

    FLY_CHECK(out != NULL);
    (void)fputs("exec env '___=", out);
    put_encoded(out, script);
    (void)fputs("' '__=eval eval \"$(printf \"$___\")\"' sh -c '$__'", out);
    FLY_CHECK(fclose(out) == 0);
    free(script);
    return line;
}

char *ssh_remote_line(char *const *program, bool joins, bool has_terminal)
{
    char *script = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&script, &size);

    FLY_CHECK(out != NULL);
    put_variables(out);
    (void)fputs(has_terminal ? "" : before_command, out);
    put_command(out, program, joins);
    (void)fputs(has_terminal ? "" : after_command, out);
    FLY_CHECK(fclose(out) == 0);
    return line_of(script);
}

char *ssh_remote_warning_line(void)
{
    char *script = NULL;

    FLY_CHECK(asprintf(&script, "unset __ ___; mark=%016" PRIx64 "; %s", job_mark(), send_warning) >
              0);
    return line_of(script);
}
