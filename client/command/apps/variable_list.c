#include "client/command/apps/variable_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/cli/print.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/release/secrecy.h"
#include "proto/model/container/env_names.h"

static struct deploy_target target;
static struct command command;

void variable_list_read_owners(const struct deploy_target *t, struct secrets_process *processes,
                               struct service_secrets *owners)
{
    for (size_t i = 0; i < t->process_count; i++) {
        processes[i] = (struct secrets_process){.name = t->processes[i].name,
                                                .program = t->processes[i].program};
    }
    service_secrets_read(owners, t->name, processes, t->process_count);
}

/* Reads the chosen process. */
static int read_app(void)
{
    int code = deploy_target_read(&target, DEPLOY_TO_READ);

    code = code == EXIT_DONE ? deploy_target_require(&target) : code;
    if (code == EXIT_DONE && target.service == NULL && !app_service_is_project(target.live)) {
        target.process_count = 1;
    }
    return code == EXIT_DONE ? deploy_target_load(&target) : code;
}

static bool reveals(const char *text)
{
    for (size_t i = 0; i < target.process_count; i++) {
        const struct variables *all = &target.processes[i].program->variables;
        if (secrecy_reveals((struct secrecy_env){all->list, all->count}, text)) {
            return true;
        }
    }
    return false;
}

/* A hidden variable gets no line, because a script would take any placeholder for its value. */
static void put_variable(const struct variables *variables, const Fly__V1__Variable *one,
                         size_t index)
{
    const bool is_hidden = !one->secret && reveals(one->value);

    if (one->secret && command.json) {
        command_put_json_element(json_string(one->name), index);
    } else if (one->secret) {
        (void)puts(one->name);
    } else if (command.json) {
        command_put_json_element(json_pack("{s:s,s:s?,s:b}", "name", one->name, "value",
                                           is_hidden ? NULL : one->value, "persistent",
                                           persistent_has(variables, one->name)),
                                 index);
    } else if (is_hidden) {
        command_say(&command, "%s is hidden, because its value contains a secret", one->name);
    } else {
        (void)printf("%s=", one->name);
        command_put_log_line(stdout, one->value, strlen(one->value));
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__Variable *const *)a)->name, (*(Fly__V1__Variable *const *)b)->name);
}

/* The secrets of a whole Compose project are those of all its services. */
static struct variables *listed_variables(bool secrets)
{
    struct variables *own = &deploy_target_chosen(&target)->program->variables;

    for (size_t i = 1; secrets && target.service == NULL && i < target.process_count; i++) {
        const struct variables *other = &target.processes[i].program->variables;
        for (size_t k = 0; k < other->count; k++) {
            if (other->list[k]->secret) {
                variables_replace(own, other->list[k]);
            }
        }
    }
    return own;
}

static void say_removed_services(void)
{
    static struct secrets_process processes[DEPLOY_PROCESSES_MAX];
    static struct service_secrets owners;
    const char *name = NULL;
    const json_t *entry = NULL;

    variable_list_read_owners(&target, processes, &owners);
    json_object_foreach(owners.removed, name, entry)
    {
        json_t *variables = service_secrets_of_removed(&owners, name);
        if (json_object_size(variables) > 0) {
            command_say(&command, "kept for the removed service %s: %s", name,
                        service_secrets_list(variables));
        }
    }
    if (json_object_size(owners.defaults) > 0) {
        command_say(&command, "kept for new services: %s", service_secrets_list(owners.defaults));
    }
}

static int list(const struct command_spec *spec, int argc, char **argv, bool secrets)
{
    static struct variables none;
    size_t count = 0;

    command_begin(&command, spec, argc, argv);
    deploy_target_init_word(&target, &command, NULL);
    target.needs_no_release = true;
    const int code = read_app();
    if (code == EXIT_DONE && secrets && target.service == NULL) {
        say_removed_services();
    }
    struct variables *variables = code == EXIT_DONE ? listed_variables(secrets) : &none;
    qsort((void *)variables->list, variables->count, sizeof(Fly__V1__Variable *), by_name);
    for (size_t i = 0; code == EXIT_DONE && i < variables->count; i++) {
        const Fly__V1__Variable *one = variables->list[i];
        if (secrets ? one->secret && !env_is_withheld(one->name) && !env_is_sealed(one->name)
                    : !one->secret && !persistent_is_internal(one->name)) {
            put_variable(variables, one, count++);
        }
    }
    if (code == EXIT_DONE && command.json) {
        command_end_json_elements(count);
    }
    return command_end(&command, code);
}

int secrets_list_main(int argc, char **argv)
{
    const struct command_spec spec = {.name = "flyrpc secrets list",
                                      .args_doc = "APP[/SERVICE]",
                                      .app = &app_argument_or_service,
                                      .doc = "Lists the names of an app's secrets.",
                                      .words_min = 1,
                                      .words_max = 1};

    return list(&spec, argc, argv, true);
}

int env_list_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc env list",
        .args_doc = "APP[/SERVICE]",
        .app = &app_argument_or_service,
        .doc = "Lists the environment variables of an app's main process, except its secrets.",
        .words_min = 1,
        .words_max = 1};

    return list(&spec, argc, argv, false);
}
