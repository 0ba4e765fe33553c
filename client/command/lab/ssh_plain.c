#include "client/command/lab/ssh_plain.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/command/lab/row_address.h"
#include "client/command/lab/ssh_child.h"
#include "client/command/lab/ssh_link.h"
#include "client/command/lab/ssh_remote.h"
#include "client/command/lab/ssh_settings.h"
#include "client/command/reserve/guard.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

struct ssh_arguments {
    int destination; /* indexes; 0: there is none */
    int command;     /* may be the end */
    bool runs_nothing;
};

bool ssh_plain_enter_path(char directory[static SCRATCH_PATH_SIZE])
{
    return ssh_link_enter_path(directory, hold_guard_set_variable);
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

/* Another host, such as a power switch, may have no shell for the watcher. */
static bool is_the_machine(const char *destination, const struct ssh_login *server)
{
    const char *at = strrchr(destination, '@');
    const char *typed = at != NULL ? at + 1 : destination; /* may be an alias */
    const char *name = getenv("FLY_MACHINE");
    const char *address = getenv("FLY_MACHINE_ADDRESS");
    static struct ssh_login row;

    if (name != NULL && name[0] != '\0' &&
        (strcasecmp(typed, name) == 0 || strcasecmp(server->target, name) == 0)) {
        return true;
    }
    return address != NULL && row_address_read(address, &row) &&
           (row.port[0] == '\0' || row_address_port(row.port) == row_address_port(server->port)) &&
           (strcasecmp(typed, row.target) == 0 || ssh_hosts_are_same(server->target, row.target));
}

int ssh_plain_main(int argc, char **argv)
{
    const struct ssh_arguments given = read_arguments(argc, argv);
    struct ssh_settings settings = {0};
    size_t count = 0;
    char *line = NULL;

    ssh_link_become_proxy(argc, argv);
    ssh_link_leave_path();
    if (!given.runs_nothing) {
        ssh_settings_read((const char *const *)argv + 1, (size_t)given.command - 1, NULL,
                          &settings);
    }
    const bool is_watched =
        !given.runs_nothing && is_the_machine(argv[given.destination], &settings.server);
    const char **words = calloc((size_t)argc + 4, sizeof *words);
    FLY_CHECK(words != NULL);
    words[count++] = "ssh";
    if (is_watched) {
        words[count++] = SSH_UNSHARED;
    }
    for (int i = 1; i < (is_watched ? given.command : argc); i++) {
        words[count++] = argv[i];
    }
    if (is_watched) {
        words[count] = line = ssh_remote_line(argv + given.command, true, false);
    }
    const int error = ssh_child_start(words, is_watched ? &settings : NULL);
    free(line);
    free((void *)words);
    if (error != 0) {
        fly_program_say("cannot start ssh: %s", strerror(error));
        return GUARD_CANNOT_RUN;
    }
    return ssh_child_follow(false);
}
