#include "client/apps/app_print.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_address.h"
#include "client/apps/app_audience.h"
#include "client/apps/app_databases.h"
#include "client/apps/app_list.h"
#include "client/apps/app_outage.h"
#include "client/cli/print.h"
#include "client/lib/app_output/app_network.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/app_output/shape_audience.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/workload/vm_sleep.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { EVENTS_SHOWN = 8, MACHINES_SHOWN = 4, NUMBER_SIZE = 24 };

static const char *separator(const char *text)
{
    return text[0] != '\0' ? ": " : "";
}

void app_state_text(const Fly__V1__AppStatus *status, char out[static RPC_TEXT_SIZE])
{
    if (strncmp(status->cause, status->state, strlen(status->state)) == 0) {
        (void)snprintf(out, RPC_TEXT_SIZE, "%s", status->cause); /* "stopped by a user" */
        return;
    }
    (void)snprintf(out, RPC_TEXT_SIZE, "%s%s%s", status->state, separator(status->cause),
                   status->cause);
}

void app_health_text(const Fly__V1__AppStatus *status, char out[static RPC_TEXT_SIZE])
{
    (void)snprintf(out, RPC_TEXT_SIZE, "%u of %u replicas healthy%s%s", status->healthy,
                   status->desired, separator(status->cause), status->cause);
}

json_t *app_json_with_url(struct command *command, const Fly__V1__AppStatus *status, json_t *object)
{
    char address[APP_ADDRESS_SIZE];

    app_address(command, status, address);
    FLY_CHECK(json_object_set_new(object, "url",
                                  address[0] != '\0' ? shape_text(address) : json_null()) == 0);
    return object;
}

void app_explain_row(struct table *table, const Fly__V1__AppStatus *status, const char *cause)
{
    const Fly__V1__AppSurvival *survival = status->survival;

    table_explain(table, "STATE", app_is_pending(status->app) ? "pending" : status->state, cause);
    if (survival != NULL && !survival->survives) {
        table_explain(table, "SURVIVES HOST LOSS", shape_app_survival_word(survival),
                      survival->cause);
    }
}

void app_put_service_summary(const Fly__V1__AppStatus *status, const char *service)
{
    const Fly__V1__AppRelease *release = shape_app_release(status->app);
    char line[RPC_TEXT_SIZE];

    if (service != NULL) {
        (void)snprintf(line, sizeof line, "%s/%s", status->app->name, service);
    }
    command_put_line(service != NULL ? "service" : "app",
                     service != NULL ? line : status->app->name);
    if (release != NULL) {
        const bool explains = release->source[0] != '\0' && isatty(STDOUT_FILENO) == 1;
        (void)snprintf(line, sizeof line, "%u%s%s", release->number,
                       explains ? ", deployed from " : separator(release->source), release->source);
        command_put_line("release", line);
    }
    app_state_text(status, line);
    command_put_line("state", line);
    (void)snprintf(line, sizeof line, "%u of %u healthy", status->healthy, status->desired);
    command_put_line("replicas", line);
}

void app_put_summary(const Fly__V1__AppStatus *status)
{
    app_put_service_summary(status, NULL);
}

static bool is_unreported(const Fly__V1__AppStatus *status, const Fly__V1__AppSlot *slot)
{
    return slot->state != FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST &&
           !app_outage_has_report(status, slot->slice);
}

/* Slots name slices, and the status names hosts, so they match only if there is one of each. */
static const char *unreported_host(const Fly__V1__AppStatus *status, uint32_t slice)
{
    for (size_t i = 0; i < status->app->n_slots; i++) {
        if (is_unreported(status, status->app->slots[i]) && status->app->slots[i]->slice != slice) {
            return "";
        }
    }
    return status->n_unreachable == 1 ? status->unreachable[0] : "";
}

static const char *process_of_slot(const Fly__V1__App *app, const Fly__V1__AppSlot *slot)
{
    const Fly__V1__AppRelease *const releases[] = {
        app->current, app->rollout != NULL ? app->rollout->release : NULL};

    for (size_t r = 0; r < FLY_ARRAY_COUNT(releases); r++) {
        for (size_t i = 0; releases[r] != NULL && i < releases[r]->n_processes; i++) {
            const Fly__V1__AppProcess *p = releases[r]->processes[i];
            if (p->release == slot->release && strcmp(p->digest, slot->digest) == 0) {
                return p->name;
            }
        }
    }
    return "";
}

/* The replicas that the record expects on unreachable hosts. */
static void add_unreported(struct table *table, const Fly__V1__AppStatus *status)
{
    char release[NUMBER_SIZE];

    for (size_t i = 0; app_outage_hides_replicas(status) && i < status->app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = status->app->slots[i];
        if (is_unreported(status, slot)) {
            (void)snprintf(release, sizeof release, "%u", slot->release);
            FLY_CHECK(
                table_add(table, (const char *const[]){"", release, "unknown", "",
                                                       unreported_host(status, slot->slice),
                                                       process_of_slot(status->app, slot), ""}));
        }
    }
}

enum addresses { ADDRESSES_NEVER, ADDRESSES_IN_PIPE, ADDRESSES_ALWAYS };

static void put_replicas(const Fly__V1__AppStatus *const *apps, size_t count, enum addresses shows)
{
    static const struct table_column columns[] = {
        {"ID", false},      {"RELEASE", true},  {"STATE", false},  {"REGION", false},
        {"MACHINE", false}, {"PROCESS", false}, {"ADDRESS", false}};
    struct table *table =
        table_create(columns, FLY_ARRAY_COUNT(columns) - (shows == ADDRESSES_NEVER));
    char address[PRIVATE_TEXT_SIZE];
    char state[SHAPE_VM_WORDS_SIZE];
    char release[NUMBER_SIZE];

    TABLE_RANK(table, "MACHINE", "RELEASE", "ADDRESS", "REGION");
    if (shows == ADDRESSES_IN_PIPE) {
        table_keep_for_pipe(table, "ADDRESS");
    }
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < apps[i]->n_replicas; k++) {
            const Fly__V1__AppReplica *replica = apps[i]->replicas[k];
            const Fly__V1__Vm *vm = replica->vm;
            if (vm == NULL) {
                continue;
            }
            const struct running running = running_of_vm(vm);
            const bool is_unknown = vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST;
            const char *word = is_unknown ? "unknown" : shape_vm_word(&running);
            char why[RUNNING_WHY_SIZE] = "the host is unreachable";
            if (!is_unknown) {
                running_why(&running, why);
            }
            (void)snprintf(state, sizeof state, "%s%s%s", word, separator(why), why);
            (void)snprintf(release, sizeof release, "%u", replica->release);
            (void)app_network_replica_address(apps[i]->app, replica, address);
            FLY_CHECK(
                table_add(table, (const char *const[]){vm->id, release, state, vm->region,
                                                       vm->machine, replica->process, address}));
            table_explain(table, "STATE", word, why);
        }
        add_unreported(table, apps[i]);
    }
    table_finish(table, stdout);
}

void app_put_replicas(const Fly__V1__AppStatus *const *apps, size_t count)
{
    put_replicas(apps, count, ADDRESSES_NEVER);
}

static bool has_routed_replica(const Fly__V1__AppStatus *status)
{
    char address[PRIVATE_TEXT_SIZE];

    for (size_t i = 0; i < status->n_replicas; i++) {
        if (app_network_replica_address(status->app, status->replicas[i], address)[0] != '\0') {
            return true;
        }
    }
    return false;
}

void app_put_collaborators(const Fly__V1__App *app)
{
    char clean[RPC_TEXT_SIZE];

    (void)printf("%-9s  %s", "shared", app->n_collaborators == 0 ? "<none>" : "");
    for (size_t i = 0; i < app->n_collaborators; i++) {
        text_clean(app->collaborators[i], clean, sizeof clean);
        (void)printf("%s%s", i > 0 ? ", " : "", clean);
    }
    (void)putchar('\n');
}

static void put_settings(const Fly__V1__App *app)
{
    const Fly__V1__AppRelease *release = shape_app_release(app);
    char line[RPC_TEXT_SIZE];

    command_put_line("owner", app->owner);
    if (app->n_collaborators > 0) {
        app_put_collaborators(app);
    }
    if (release != NULL && release->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF) {
        command_put_line("failover", "off");
    } else if (release != NULL && release->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE) {
        (void)snprintf(line, sizeof line, "after %u s, with a lease", release->failover_s);
        command_put_line("failover", line);
    }
    vm_sleep_put_line(release != NULL && release->n_processes > 0 ? release->processes[0]->sleep_ms
                                                                  : 0);
    for (size_t i = 0; release != NULL && i < release->n_schedules; i++) {
        (void)snprintf(line, sizeof line, "%s: %s (%s)", release->schedules[i]->name,
                       release->schedules[i]->times,
                       release->time_zone[0] != '\0' ? release->time_zone : "UTC");
        command_put_line("cron", line);
    }
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (p->machine[0] != '\0') {
            (void)snprintf(line, sizeof line, "%s runs only on %s", p->name, p->machine);
            command_put_line("machine", line);
        }
        if (p->stop_first) {
            (void)snprintf(line, sizeof line, "%s stops before its successor starts", p->name);
            command_put_line("order", line);
        }
        if (p->sticky) {
            (void)snprintf(line, sizeof line, "each visitor stays with one replica of %s", p->name);
            command_put_line("sticky", line);
        }
    }
    if (app->follow != NULL) {
        (void)snprintf(line, sizeof line, "%s %s", app->follow->url, app->follow->branch);
        command_put_line("follows", line);
    }
}

static void put_progress(const Fly__V1__App *app)
{
    char line[RPC_TEXT_SIZE];

    if (app->follow != NULL && app->follow->failure[0] != '\0') {
        (void)snprintf(line, sizeof line, "commit %.7s was not deployed: %s", app->follow->commit,
                       app->follow->failure);
        command_put_line("warning", line);
    }
    if (app->rollout != NULL && app->rollout->release != NULL) {
        (void)snprintf(line, sizeof line, "release %u by %s, in phase %s",
                       app->rollout->release->number, app->rollout->by,
                       shape_app_phase(app->rollout->phase));
        command_put_line("rollout", line);
    }
}

/* The processes get a line each if they have an address, or differ from the app. */
static void put_network(const Fly__V1__App *app)
{
    const Fly__V1__AppRelease *release = shape_app_release(app);
    const char *network = app_network_of_release(release);
    char address[PRIVATE_TEXT_SIZE];
    char line[RPC_TEXT_SIZE];

    if (network == NULL) {
        return;
    }
    command_put_line("network", network);
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        const bool named = app_network_name_address(app, p, address)[0] != '\0';
        if (named || strcmp(app_network_of_process(p), network) != 0) {
            (void)snprintf(line, sizeof line, "%s: %s", p->name,
                           named ? address : app_network_of_process(p));
            command_put_line("", line);
        }
    }
}

static void put_survival(const Fly__V1__AppStatus *status)
{
    char line[RPC_TEXT_SIZE];

    if (shape_app_protection(status) != NULL) {
        command_put_line("protect", shape_app_protection_text(status, line, sizeof line));
    }
    if (status->survival != NULL) {
        (void)snprintf(line, sizeof line, "%s the loss of a host%s%s",
                       status->survival->survives ? "yes," : "no, not",
                       separator(status->survival->cause), status->survival->cause);
        command_put_line("survives", line);
    }
    if (status->survival != NULL &&
        status->survival->sync != FLY__V1__STANDBY_SYNC__STANDBY_SYNC_OFF) {
        command_put_line("copy",
                         status->survival->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_CURRENT
                             ? "synchronous: it has every synced write"
                             : "stale: it may lack synced writes");
    }
    if (status->survival != NULL && status->survival->note[0] != '\0') {
        command_put_line("note", status->survival->note);
    }
}

static void put_processes(const Fly__V1__AppStatus *status)
{
    static const struct table_column columns[] = {{"PROCESS", false},
                                                  {"DESIRED", true},
                                                  {"HEALTHY", true},
                                                  {"SIZE", false},
                                                  {"CAUSE", false}};
    const Fly__V1__AppRelease *release = shape_app_release(status->app);
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char desired[NUMBER_SIZE];
    char healthy[NUMBER_SIZE];

    TABLE_RANK(table, "SIZE");
    table_set_content(table, "CAUSE", TABLE_EXPLANATIONS);
    for (size_t i = 0; i < status->n_processes; i++) {
        const Fly__V1__AppProcessStatus *process = status->processes[i];
        char size[COMMAND_SIZE_TEXT] = "";
        for (size_t k = 0; release != NULL && k < release->n_processes; k++) {
            const Fly__V1__AppProcess *declared = release->processes[k];
            if (strcmp(declared->name, process->name) == 0) {
                command_size_text(declared->cores, declared->memory_bytes, RESERVATION_OF(declared),
                                  size);
            }
        }
        (void)snprintf(desired, sizeof desired, "%u", process->desired);
        (void)snprintf(healthy, sizeof healthy, "%u", process->healthy);
        FLY_CHECK(table_add(
            table, (const char *const[]){process->name, desired, healthy, size, process->cause}));
    }
    table_finish(table, stdout);
}

static void put_events(const Fly__V1__App *app)
{
    static const struct table_column columns[] = {{"TIME", false}, {"BY", false}, {"EVENT", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char time[FLY_TIME_TEXT_SIZE];

    TABLE_RANK(table, "BY");
    table_set_content(table, "TIME", TABLE_TIMES);
    table_set_content(table, "EVENT", TABLE_SENTENCES);
    for (size_t i = 0; i < app->n_history && i < EVENTS_SHOWN; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        fly_time_format(event->time_ms, time);
        FLY_CHECK(table_add(table, (const char *const[]){time, event->by, event->text}));
    }
    table_finish(table, stdout);
}

static void put_overview(struct command *command, const Fly__V1__AppStatus *status)
{
    const Fly__V1__App *app = status->app;
    char address[APP_ADDRESS_SIZE];

    app_put_summary(status);
    app_address(command, status, address);
    if (address[0] != '\0') {
        command_put_line("address", address);
    } else if (status->address != NULL && status->address->n_routes > 0) {
        command_put_line("address", "none: use one of its domains");
    } else if (app_is_private(status)) {
        command_put_line("address", "none: the app is private");
    }
    app_put_addresses(command, status, address);
    if (app->n_history > 0 && app->history[0]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED &&
        app->history[0]->warning[0] != '\0') {
        command_put_line("warning", app->history[0]->warning);
    }
    for (size_t i = 0; status->address != NULL && i < status->address->n_warnings; i++) {
        command_put_line("warning", status->address->warnings[i]);
    }
    for (size_t i = 0; status->health != NULL && i < status->health->n_problems; i++) {
        if (strcmp(status->health->problems[i]->text, status->cause) != 0) {
            command_put_line("warning", status->health->problems[i]->text);
        }
    }
    put_progress(app);
    app_databases_put(status);
    put_survival(status);
    for (size_t i = 0; i < app->n_superseded; i++) {
        if (app->superseded[i]->revision >= app->revision) {
            command_put_line("warning", app->superseded[i]->text);
        }
    }
}

void app_put_details(struct command *command, const Fly__V1__AppStatus *status)
{
    const Fly__V1__App *app = status->app;

    put_overview(command, status);
    if (status->n_processes > 0) {
        (void)putchar('\n');
        put_processes(status);
    }
    if (status->n_replicas > 0 || app_outage_hides_replicas(status)) {
        (void)putchar('\n');
        put_replicas(&status, 1, has_routed_replica(status) ? ADDRESSES_ALWAYS : ADDRESSES_IN_PIPE);
    }
    (void)putchar('\n');
    json_t *audiences = shape_audiences(status, shape_app_release(app));
    app_put_audiences(audiences);
    json_decref(audiences);
    if (app->public_ports) {
        command_put_line("public", "yes: the cluster does not limit its automatic ports");
    }
    put_network(app);
    put_settings(app);
    if (app->n_history > 0) {
        (void)putchar('\n');
        put_events(app);
    }
}

static bool is_uneventful(const Fly__V1__AppStatus *status)
{
    const Fly__V1__App *app = status->app;
    const bool has_failed =
        app->n_history > 0 && app->history[0]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED;

    return status->desired > 0 && status->healthy == status->desired && app->rollout == NULL &&
           !has_failed && !app_outage_hides_replicas(status) &&
           (status->health == NULL || status->health->n_problems == 0);
}

static void put_machines(const Fly__V1__AppStatus *status)
{
    char *names[MACHINES_SHOWN + 1] = {0};
    char line[RPC_TEXT_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < status->n_replicas && count <= MACHINES_SHOWN; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        bool is_new = vm != NULL;
        for (size_t k = 0; k < count; k++) {
            is_new = is_new && strcmp(names[k], vm->machine) != 0;
        }
        if (is_new) {
            names[count] = count < MACHINES_SHOWN ? vm->machine : "and others";
            count++;
        }
    }
    command_put_line("runs on", app_databases_join(names, count, line));
}

void app_put_status(struct command *command, const Fly__V1__AppStatus *status)
{
    char line[RPC_TEXT_SIZE];

    if (isatty(STDOUT_FILENO) == 0 || !is_uneventful(status)) {
        app_put_details(command, status);
        return;
    }
    put_overview(command, status);
    put_machines(status);
    (void)snprintf(line, sizeof line, "flyrpc apps show %s", status->app->name);
    command_put_line("details", line);
}
