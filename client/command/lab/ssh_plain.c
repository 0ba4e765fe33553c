#include "client/command/lab/ssh_plain.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/lab/held_env.h"
#include "client/command/lab/row_address.h"
#include "client/command/lab/ssh_child.h"
#include "client/command/lab/ssh_remote.h"
#include "client/command/reserve/guard.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

struct ssh_arguments {
    int destination; /* indexes; 0: there is none */
    int command;     /* may be the end */
    bool runs_nothing;
};

static const char *search_path(void)
{
    const char *path = getenv("PATH");

    return path != NULL ? path : "/usr/local/bin:/usr/bin:/bin";
}

bool ssh_plain_enter_path(char directory[static SCRATCH_PATH_SIZE])
{
    char program[32];
    char link[SCRATCH_PATH_SIZE + sizeof "/ssh"];
    char *path = NULL;

    if (!scratch_folder(directory)) {
        return false;
    }
    /* Unlike the program's own path, this one outlasts an upgrade. */
    (void)snprintf(program, sizeof program, "/proc/%d/exe", (int)getpid());
    char *absolute = realpath(directory, NULL);
    (void)snprintf(link, sizeof link, "%s/ssh", directory);
    const bool is_linked = absolute != NULL && symlink(program, link) == 0;
    const int error = errno;
    if (is_linked) {
        FLY_CHECK(asprintf(&path, "%s:%s", absolute, search_path()) > 0);
        hold_guard_set_variable("PATH", path);
    } else {
        scratch_remove(directory);
    }
    free(path);
    free(absolute);
    errno = error;
    return is_linked;
}

static bool links_here(const char *directory)
{
    char link[SCRATCH_PATH_SIZE + sizeof "/ssh"];
    struct stat its;
    struct stat ours;

    (void)snprintf(link, sizeof link, "%s/ssh", directory[0] != '\0' ? directory : ".");
    return stat(link, &its) == 0 && stat("/proc/self/exe", &ours) == 0 &&
           its.st_dev == ours.st_dev && its.st_ino == ours.st_ino;
}

void ssh_plain_leave_path(void)
{
    char *all = strdup(search_path());
    char *kept = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&kept, &size);
    const char *gap = "";

    FLY_CHECK(all != NULL && out != NULL);
    for (char *rest = all; rest != NULL;) {
        const char *directory = strsep(&rest, ":");
        if (!links_here(directory)) {
            (void)fprintf(out, "%s%s", gap, directory);
            gap = ":";
        }
    }
    FLY_CHECK(fclose(out) == 0);
    held_env_set("PATH", kept);
    free(kept);
    free(all);
}

bool ssh_plain_is_called(void)
{
    return strcmp(program_invocation_short_name, "ssh") == 0;
}

/* ssh takes options before and behind the destination. */
static struct ssh_arguments read_arguments(int argc, char **argv)
{
    static const char with_value[] = "BbcDEeFIiJLlmOoPpQRSWw";
    static const char without_command[] = "GNOQsVW";
    struct ssh_arguments out = {0};
    bool has_options = true;
    int i = 1;

    for (; i < argc; i++) {
        const char *word = argv[i];
        if (has_options && strcmp(word, "--") == 0) {
            has_options = false;
        } else if (has_options && word[0] == '-' && word[1] != '\0') {
            const size_t last = strcspn(word, with_value);
            const size_t special = strcspn(word, without_command);
            out.runs_nothing = out.runs_nothing || (word[special] != '\0' && special <= last);
            i += word[last] != '\0' && word[last + 1] == '\0';
        } else if (out.destination == 0) {
            out.destination = i;
        } else {
            break;
        }
    }
    out.runs_nothing = out.runs_nothing || out.destination == 0 || i > argc;
    out.command = i;
    return out;
}

/* The name may have a domain, and the host of a URL a port. */
static bool begins_with(const char *host, const char *name, const char *ends)
{
    return name != NULL && name[0] != '\0' && strncasecmp(host, name, strlen(name)) == 0 &&
           strchr(ends, host[strlen(name)]) != NULL;
}

/* Another host, such as a power switch, may have no shell for the watcher. */
static bool is_the_machine(const char *destination)
{
    const char *address = getenv("FLY_MACHINE_ADDRESS");
    const char *at = strrchr(destination, '@');
    const char *host = at != NULL                              ? at + 1
                       : strstr(destination, "ssh://") != NULL ? destination + strlen("ssh://")
                                                               : destination;
    static struct ssh_login login;

    return begins_with(host, getenv("FLY_MACHINE"), ".:") ||
           (address != NULL && row_address_read(address, &login) &&
            begins_with(host, login.target, ".:"));
}

/* As ssh joins them. NULL: there are none. */
static char *join_words(char *const *words)
{
    char *line = NULL;
    size_t size = 0;

    if (words[0] == NULL) {
        return NULL;
    }
    FILE *out = open_memstream(&line, &size);
    FLY_CHECK(out != NULL);
    for (char *const *at = words; *at != NULL; at++) {
        (void)fprintf(out, "%s%s", at > words ? " " : "", *at);
    }
    FLY_CHECK(fclose(out) == 0);
    return line;
}

int ssh_plain_main(int argc, char **argv)
{
    const struct ssh_arguments given = read_arguments(argc, argv);
    const bool is_watched = !given.runs_nothing && is_the_machine(argv[given.destination]);
    const char **words = calloc((size_t)argc + 4, sizeof *words);
    size_t count = 0;
    char *line = NULL;

    FLY_CHECK(words != NULL);
    words[count++] = "ssh";
    if (is_watched) { /* a shared connection would keep the remote work alive */
        words[count++] = "-oControlPath=none";
    }
    for (int i = 1; i < (is_watched ? given.command : argc); i++) {
        words[count++] = argv[i];
    }
    if (is_watched) {
        char *program[] = {join_words(argv + given.command), NULL};
        words[count] = line = ssh_remote_line(program, false);
        free(program[0]);
    }
    ssh_plain_leave_path();
    const int error = ssh_child_start(words);
    free(line);
    free((void *)words);
    if (error != 0) {
        fly_program_say("cannot start ssh: %s", strerror(error));
        return GUARD_CANNOT_RUN;
    }
    return ssh_child_follow(false);
}
