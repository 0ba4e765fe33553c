/* load - reads the machines and regions files, at the start and after SIGHUP. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/admin/admin.h"
#include "node/inventory/bring.h"
#include "node/inventory/reload.h"
#include "node/loop/node_parts.h"
#include "proto/base/append.h"
#include "proto/base/log.h"
#include "proto/model/note_kind.h"

static void log_warnings(const struct inventory *inventory)
{
    for (size_t i = 0; i < inventory->warning_count; i++) {
        fly_log_warn("inventory.warning", F_STR("text", inventory->warnings[i]));
    }
    if (inventory->warnings_lost > 0) {
        fly_log_warn("inventory.warnings_lost", F_U64("count", inventory->warnings_lost));
    }
}

/* `dev` brings the machine that it runs on beside those of the sample, so that programs can run.
 * Whoever wrote machines down gets just those, unless told otherwise. */
static enum fly_status bring_this(struct node *n, struct fly_error *error)
{
    static struct config_run run = {.name = "dev", .advertise = "127.0.0.1", .local = "127.0.0.1"};
    const struct node_config *c = n->config;
    bool told = c->host[0] != '\0';

    if (told ? strcmp(c->host, "off") == 0 : c->machines[0] != '\0') {
        return c->host_labels[0] == '\0'
                   ? FLY_OK
                   : fly_error_set(error, FLY_INVALID_ARGUMENT, "host-labels needs --host");
    }
    if (config_take_host_labels(c, &run, error) != FLY_OK) {
        return error->status;
    }
    const enum runtime_obstacle obstacle = told ? RUNTIME_NO_OBSTACLE
                                           : n->hooks->runtime_obstacle != NULL
                                               ? n->hooks->runtime_obstacle(c)
                                               : RUNTIME_TURNED_OFF;
    const char *missing = obstacle != RUNTIME_NO_OBSTACLE ? runtime_obstacle_text(obstacle) : NULL;
    enum fly_status status = FLY_OK;
    if (!config_take_code(c->region[0] != '\0' ? c->region : "SIN", run.region)) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid region '%.32s'", c->region);
    } else if (missing == NULL) {
        status = config_take_host_cores(c, &run.host_cores, error);
        status = status == FLY_OK ? bring_host(&n->inventory, &run, error) : status;
    }
    if (!told && (missing != NULL || status != FLY_OK)) {
        fly_log_info("host.left_out",
                     F_STR("effect", "VMs are allocations only and run no programs"),
                     F_STR("reason", missing != NULL ? missing : error->text));
        return FLY_OK;
    }
    return status;
}

/* The options, with the roles and names that count. */
static void copy_options(const struct node *n, struct config_run *out)
{
    if (n->run != NULL) {
        *out = *n->run;
        out->roles = n->roles;
        (void)fly_copy_string(out->name, sizeof out->name, n->name);
        (void)fly_copy_string(out->region, sizeof out->region, n->region);
    }
}

/* Uses only what stays constant while the node runs, so any thread may call it. */
static enum fly_status read_files(const struct node *n, struct inventory *out,
                                  struct fly_error *error)
{
    if (n->run != NULL) {
        return bring_files(out, n->config, &n->reload.run, error);
    }
    (void)fly_copy_string(out->state, sizeof out->state, n->config->state);
    const enum fly_status status = inventory_load_regions(out, n->config->regions_file, error);
    return status == FLY_OK ? inventory_load_machines(out, n->config->machines, error) : status;
}

enum fly_status node_load_inventory(struct node *n, struct fly_error *error)
{
    enum fly_status status = FLY_OK;

    n->applying.reconcile = &n->reconcile;
    copy_options(n, &n->reload.run);
    if (n->run != NULL) {
        status = bring_load(&n->inventory, n->config, &n->reload.run, error);
    } else {
        status = read_files(n, &n->inventory, error);
        status = status == FLY_OK ? bring_this(n, error) : status;
    }
    if (n->inventory.host != 0) {
        n->reload.host = n->inventory.machines[n->inventory.host - 1];
    }
    /* Other nodes compare the region in gossip with that of the host's volumes. */
    if (n->run != NULL && n->region[0] == '\0') {
        (void)fly_copy_string(n->region, sizeof n->region, n->reload.host.region);
    }
    log_warnings(&n->inventory);
    return status;
}

void node_describe_regions(struct node *n)
{
    /* Machines may still be in a region that the file no longer describes. */
    for (uint32_t i = 0; i < catalog_region_count(n->catalog); i++) {
        struct catalog_region bare = {.status = "operational"};
        memcpy(bare.code, catalog_region_at(n->catalog, i)->code, sizeof bare.code);
        FLY_CHECK(catalog_put_region(n->catalog, &bare) == FLY_OK);
    }
    for (size_t i = 0; i < n->inventory.region_count; i++) {
        const struct inventory_region *from = &n->inventory.regions[i];
        struct catalog_region to = {.latitude = from->latitude,
                                    .longitude = from->longitude,
                                    .has_position = from->has_position};
        (void)fly_copy_string(to.code, sizeof to.code, from->code);
        (void)fly_copy_string(to.city, sizeof to.city, from->city);
        (void)fly_copy_string(to.country, sizeof to.country, from->country);
        (void)fly_copy_string(to.status, sizeof to.status, from->status);
        if (catalog_put_region(n->catalog, &to) != FLY_OK) {
            fly_log_warn("catalog.full", F_STR("region", to.code));
        }
    }
}

/* --- SIGHUP --- */

static atomic_bool hangup;
static bool in_foreground;

static void note_hangup(int number)
{
    (void)number;
    atomic_store(&hangup, true);
}

void node_catch_hangup(void)
{
    const struct sigaction action = {.sa_handler = note_hangup, .sa_flags = SA_RESTART};

    in_foreground = tcgetpgrp(STDERR_FILENO) == getpgrp();
    FLY_CHECK(sigaction(SIGHUP, &action, NULL) == 0);
}

bool node_take_hangup(void)
{
    atomic_store(&hangup, true);
    return !in_foreground || tcgetpgrp(STDERR_FILENO) >= 0;
}

/* The host is not measured again: its agent keeps the size and the region of the start. */
static void read_again(uv_work_t *work)
{
    struct node *n = work->data;
    struct node_reload *reload = &n->reload;
    enum fly_status status = read_files(n, &reload->next, &reload->error);

    if (status == FLY_OK && reload->host.name[0] != '\0') {
        status = inventory_add_machine(&reload->next, &reload->host, &reload->error);
        reload->next.host = reload->next.machine_count;
    }
    reload->error.status = status;
}

static void on_read(uv_work_t *work, int status)
{
    struct node *n = work->data;

    (void)status;
    n->reload.state = RELOAD_READ;
}

/* A note is short, so the directory must not displace the row and the reason. */
static const char *without_directory(const char *text, const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL && strncmp(text, path, strlen(path)) == 0 ? text + (slash + 1 - path)
                                                                   : text;
}

static void refuse_files(struct node *n)
{
    struct node_reload *reload = &n->reload;
    const char *text = without_directory(reload->error.text, n->config->machines);
    size_t used = 0;

    fly_log_error("inventory.not_reloaded", F_STR("error", reload->error.text),
                  F_STR("effect", "the node keeps its machines and regions"));
    fly_text_append(reload->problem, sizeof reload->problem, &used, "%s",
                    without_directory(text, n->config->regions_file));
    memcpy(reload->problem_row, reload->next.refused_row, sizeof reload->problem_row);
    inventory_fini(&reload->next);
}

static void accept_files(struct node *n)
{
    struct node_reload *reload = &n->reload;

    reload->next.node_name_is_free = n->inventory.node_name_is_free;
    inventory_fini(&n->inventory);
    n->inventory = reload->next;
    reload->next = (struct inventory){0};
    reload->problem[0] = '\0';
    log_warnings(&n->inventory);
    node_describe_regions(n);
    front_put_custom_regions(n->front);
    rounds_reload(&n->applying);
    fly_log_info("inventory.reloaded", F_U64("machines", n->inventory.machine_count),
                 F_U64("regions", n->inventory.region_count));
}

void node_reload_turn(struct node *n)
{
    struct node_reload *reload = &n->reload;

    if (reload->state == RELOAD_READ) {
        reload->state = RELOAD_IDLE;
        if (reload->error.status == FLY_OK) {
            accept_files(n);
        } else {
            refuse_files(n);
        }
        reload_answer(reload->answer_fd, reload->error.status == FLY_OK ? "" : reload->error.text);
    }
    if (reload->state == RELOAD_IDLE && n->phase < DRAINING && atomic_exchange(&hangup, false)) {
        reload->state = RELOAD_READING;
        reload->answer_fd = reload_open_answer(n->identity.folder.fd);
        reload->work.data = n;
        FLY_CHECK(uv_queue_work(&n->loop, &reload->work, read_again, on_read) == 0);
    }
}

/* Gossip carries only printable ASCII. */
static void make_printable(char *text)
{
    for (; *text != '\0'; text++) {
        if (*text < ' ' || *text > '~') {
            *text = '?';
        }
    }
}

unsigned node_inventory_note(const struct node *n, char out[static GOSSIP_NOTE_SIZE],
                             char row[static INVENTORY_ROW_SIZE])
{
    const char *slash = strrchr(n->inventory.file, '/');
    size_t used = 0;

    if (n->reload.problem[0] != '\0') {
        fly_text_append(out, GOSSIP_NOTE_SIZE, &used, "%s", n->reload.problem);
        memcpy(row, n->reload.problem_row, INVENTORY_ROW_SIZE);
    } else if (n->reconcile.refusal[0] != '\0') {
        (void)snprintf(row, INVENTORY_ROW_SIZE, "%.40s:%u",
                       slash != NULL ? slash + 1 : n->inventory.file, n->reconcile.refused_line);
        fly_text_append(out, GOSSIP_NOTE_SIZE, &used, "%s: %s", row, n->reconcile.refusal);
    } else {
        row[0] = '\0';
        memcpy(out, n->applying.waiting, GOSSIP_NOTE_SIZE);
        return NOTE_KIND(MACHINES_WAIT);
    }
    make_printable(out);
    make_printable(row);
    return NOTE_KIND(INVENTORY_FILE);
}
