#include "proto/base/start_script.h"

#include <string.h>

#define IF_FIRST_START                                                                             \
    START_SCRIPT_PREFIX "if [ \"$(cat $d/vm 2>/dev/null)\" != \"$FLY_VM\" ]; then "

/* Without the views, the VM has no volume or its host is older than 0.13.0. `rm` clears what a
 * failed install left; it cannot remove the mount points. */
const char start_script_copy[] = IF_FIRST_START
    "fly_from=" START_SCRIPT_SOURCE_VIEW " fly_to=" START_SCRIPT_HOME_VIEW "; "
    "if [ ! -d $fly_to ]; then fly_from=/app fly_to=$d; "
    "case $(cut -d' ' -f2 /proc/mounts | tr '\\n' ' ') in "
    "*\" $d\"[/\\ ]*) echo \"a volume in $d needs a host with Flylight 0.13.0\" >&2; exit 1;; "
    "*' /app/'*) echo 'warning: until this host has Flylight 0.13.0, only absolute paths reach a "
    "volume below /app' >&2;; esac; fi; "
    "rm -rf $fly_to/app 2>/dev/null; mkdir -p $fly_to/bin $fly_to/app && "
    "cp -R $fly_from/. $fly_to/app && chmod -R u+w $fly_to/app && cd $fly_to/app";

static const char *after(const char *text, const char *prefix)
{
    const size_t size = strlen(prefix);

    return text != NULL && strncmp(text, prefix, size) == 0 ? text + size : NULL;
}

bool start_script_is(const char *text)
{
    return after(text, START_SCRIPT_PREFIX) != NULL;
}

const char *start_script_after_old_copy(const char *text)
{
    return after(text, IF_FIRST_START "rm -rf $d && mkdir $d $d/bin && cp -R /app $d/app && "
                                      "chmod -R u+w $d/app && cd $d/app");
}

const char *start_script_environment(const char *text, size_t *size)
{
    static const char before[] = ">$d/vm || exit 1; fi; ";
    static const char last[] = "exec \"$@\"; ";
    const char *begin = start_script_is(text) ? strstr(text, before) : NULL;
    const char *end = begin != NULL ? strstr(begin, last) : NULL;

    if (end == NULL) {
        return NULL;
    }
    begin += strlen(before);
    *size = (size_t)(end - begin) + strlen(last);
    return begin;
}

bool start_script_path_below(const char *path, const char *directory)
{
    const char *rest = after(path, directory);

    return rest != NULL && rest[0] == '/' && rest[1] != '\0';
}

bool start_script_path_is(const char *path, const char *directory)
{
    const char *rest = after(path, directory);

    return rest != NULL && (rest[0] == '\0' || strcmp(rest, "/") == 0);
}

bool start_script_reserves(const char *path)
{
    return start_script_path_is(path, START_SCRIPT_HOME) ||
           start_script_path_is(path, START_SCRIPT_HOME "/app") ||
           start_script_path_is(path, START_SCRIPT_HOME "/bin") ||
           start_script_path_is(path, START_SCRIPT_HOME "/vm") ||
           start_script_path_below(path, START_SCRIPT_HOME "/vm");
}
