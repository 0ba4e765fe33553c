#include "node/stored_settings.h"

#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/cluster/address/follow.h"
#include "node/cluster/address/moved.h"
#include "node/cluster/peers/own_address.h"
#include "node/cluster/peers/own_name.h"
#include "node/config/stored_inventory.h"
#include "node/loop/node_parts.h"
#include "node/node.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/small_file.h"

enum { LOOK_MS = 200 };

/* Where this start has its advertised address from. */
enum origin { ORIGIN_STORED, ORIGIN_RPC, ORIGIN_ADVERTISE, ORIGIN_AUTO };

static struct {
    enum origin origin;
    struct settings_found advertised; /* with the host name that node_check_run resolved */
    struct node_settings saved;       /* the content of node.json */
    bool drops_machines;              /* --machines off */
} start;

/* --- before the state directory is locked --- */

static void use_stored_addresses(const struct node_settings *stored, struct node_config *config)
{
    (void)fly_copy_string(config->rpc, sizeof config->rpc, stored->rpc);
    (void)fly_copy_string(config->advertise, sizeof config->advertise, stored->advertise);
}

/* Reads without the directory's lock. node_run reports a file that cannot be read. */
static bool read_stored_settings(const char *state, struct node_settings *out)
{
    char path[CONFIG_TEXT_SIZE + sizeof "/" SETTINGS_FILE];
    char text[SETTINGS_FILE_MAX];
    struct fly_error ignored;

    (void)snprintf(path, sizeof path, "%s/" SETTINGS_FILE, state);
    return small_file_read(path, SMALL_FILE_PUBLIC, text, sizeof text, &ignored) == FLY_OK &&
           settings_decode(text, strlen(text), out, &ignored) == FLY_OK;
}

/* Whether other machines can dial this address. */
static bool is_reachable(const char *host)
{
    struct config_address address;

    return config_host_parse(host, &address) && !address.loopback;
}

static bool is_wildcard(const char *listener)
{
    struct config_address address;

    return config_address_parse(listener, CONFIG_RPC_PORT, &address) && address.any;
}

/* Replaces "auto" with an address. The value may stand in a settings file for years, so `host`
 * counts only while the machine has it, and a node that follows an interface stays with that. */
static enum fly_status resolve_auto(struct node_config *config, const struct node_settings *stored,
                                    char host[static CONFIG_HOST_SIZE], struct fly_error *error)
{
    const bool follows = stored->follows.interface[0] != '\0';
    const bool keeps = host[0] != '\0' ? follows && !own_address_is_local(host)
                                       : follows || (is_reachable(stored->advertise) &&
                                                     own_address_is_local(stored->advertise));
    struct node_settings moved = *stored;

    if (!keeps && host[0] == '\0' && follow_detect(host, error) != FLY_OK) {
        return error->status;
    }
    own_address_move_stored(&moved, keeps ? stored->advertise : host);
    if (config->rpc[0] == '\0') {
        use_stored_addresses(&moved, config);
    } else {
        (void)fly_copy_string(config->advertise, sizeof config->advertise, moved.advertise);
    }
    return FLY_OK;
}

static enum fly_status find_origin(struct node_config *config, const struct node_settings *stored,
                                   struct fly_error *error)
{
    const bool has_own_rpc = config->rpc[0] != '\0' && !is_wildcard(config->rpc);
    char host[CONFIG_HOST_SIZE];

    if (!follow_parse(config->advertise, host)) {
        start.origin = config->advertise[0] != '\0' ? ORIGIN_ADVERTISE
                       : has_own_rpc                ? ORIGIN_RPC
                                                    : ORIGIN_STORED;
        return FLY_OK;
    }
    start.origin = ORIGIN_AUTO;
    return has_own_rpc
               ? fly_error_set(
                     error, FLY_INVALID_ARGUMENT,
                     "advertise auto cannot move rpc %.64s: omit rpc, or set it to 0.0.0.0:PORT",
                     config->rpc)
               : resolve_auto(config, stored, host, error);
}

enum fly_status node_check_run(struct node_config *config, struct config_run *run,
                               struct fly_error *error)
{
    struct node_settings stored = {.host = false};
    const bool has_stored = read_stored_settings(config->state, &stored);

    start.drops_machines = strcmp(config->machines, "off") == 0 && access("off", F_OK) != 0;
    if (start.drops_machines) {
        config->machines[0] = '\0';
        stored.inventory.machines[0] = stored.inventory.share[0] = stored.inventory.regions[0] =
            '\0';
    }
    stored_inventory_apply(&stored.inventory, config);
    if (find_origin(config, &stored, error) != FLY_OK ||
        own_name_resolve_settings(config, &stored, &start.advertised, error) != FLY_OK) {
        return error->status;
    }
    const enum fly_status status = config_check_run(config, run, error);
    if (status == FLY_OK || !has_stored) {
        return status;
    }
    own_name_follow(&stored, &start.advertised);
    if (stored.host && config->host[0] == '\0' &&
        (config->host_cores[0] != '\0' || config->host_labels[0] != '\0' ||
         config->host_reserve[0] != '\0')) {
        (void)fly_copy_string(config->host, sizeof config->host, "on");
    }
    if (config->advertise[0] == '\0' && config->rpc[0] == '\0') {
        use_stored_addresses(&stored, config);
    } else if (config->advertise[0] == '\0' && is_wildcard(config->rpc) &&
               is_reachable(stored.advertise)) {
        (void)fly_copy_string(config->advertise, sizeof config->advertise, stored.advertise);
    }
    return config_check_run(config, run, error);
}

/* --- with the identity --- */

enum fly_status stored_settings_apply(struct node *n, struct config_run *run,
                                      struct fly_error *error)
{
    struct node_config both = *n->config;

    if (moved_refuse_copy(&n->identity.folder, error) != FLY_OK) {
        return error->status;
    }
    start.saved = n->identity.settings;
    own_name_follow(&n->identity.settings, &start.advertised);
    if (both.rpc[0] != '\0' || both.advertise[0] != '\0') {
        return FLY_OK;
    }
    use_stored_addresses(&n->identity.settings, &both);
    if (config_check_run(&both, run, error) != FLY_OK) {
        return fly_error_wrap(error, "with the settings stored in " SETTINGS_FILE);
    }
    return FLY_OK;
}

static enum fly_status save(const struct node *n, const struct node_settings *settings,
                            struct fly_error *error)
{
    char before[SETTINGS_FILE_MAX];
    char text[SETTINGS_FILE_MAX];
    const size_t size = settings_encode(settings, text);

    (void)settings_encode(&start.saved, before);
    if (strcmp(text, before) != 0 &&
        folder_write(&n->identity.folder, SETTINGS_FILE, text, size, error) != FLY_OK) {
        return error->status;
    }
    start.saved = *settings;
    return FLY_OK;
}

static void take_given_address(const struct node *n, struct node_settings *settings)
{
    const struct config_run *run = n->run;

    if (start.origin == ORIGIN_ADVERTISE || strcmp(settings->advertise, run->advertise) != 0) {
        settings->follows = (struct settings_follows){.interface = ""};
    }
    (void)fly_copy_string(settings->advertise, sizeof settings->advertise, run->advertise);
    memcpy(settings->advertise_name, start.advertised.name, sizeof settings->advertise_name);
    config_address_format(run->rpc.host, run->rpc.port, settings->rpc);
}

/* At boot, the lease may come later than the node. */
static void follow_interface(struct node *n, struct config_run *run, int64_t until_ms)
{
    struct node_settings *settings = &n->identity.settings;
    const char *floating = n->config->floating_address;
    char next[CONFIG_HOST_SIZE] = "";
    enum follow_state state = follow_look(&settings->follows, run->advertise, floating, next);

    if (state == FOLLOW_LOST) {
        fly_log_warn("node.waits_for_address", F_STR("address", run->advertise),
                     F_STR("interface", settings->follows.interface), F_I64("ms", ADDRESS_MS));
    }
    while (state == FOLLOW_LOST && fly_clock_boot_ms() < until_ms) {
        (void)poll(NULL, 0, LOOK_MS);
        state = follow_look(&settings->follows, run->advertise, floating, next);
    }
    if (state == FOLLOW_REPLACED) {
        fly_log_info("node.address_changed", F_STR("from", run->advertise), F_STR("to", next),
                     F_STR("interface", settings->follows.interface));
        moved_record(&n->identity.folder, run->advertise);
        own_address_move(run, next);
        own_address_move_stored(settings, next);
    }
}

/* If this node cannot sign, it asks a key holder once it runs (renewing.h). */
static void certify_address(struct identity *identity)
{
    struct fly_error ignored;

    if (!identity->has_admission ||
        x509_covers_address(identity->tls.certificate, identity->settings.advertise)) {
        return;
    }
    struct identity copy = *identity;
    if (identity_renew(&copy, fly_clock_wall_ms(), &ignored) == FLY_OK) {
        *identity = copy;
    }
    sodium_memzero(&copy, sizeof copy);
}

enum fly_status stored_settings_find_address(struct node *n, struct config_run *run,
                                             struct fly_error *error)
{
    const int64_t until_ms = fly_clock_boot_ms() + ADDRESS_MS;
    struct node_settings *settings = &n->identity.settings;
    struct settings_found *found = &start.advertised;
    struct fly_error unsaved;

    if (start.origin == ORIGIN_ADVERTISE || start.origin == ORIGIN_AUTO) {
        take_given_address(n, settings);
    }
    n->address.only_rpc = start.origin == ORIGIN_RPC;
    const bool followed = start.origin != ORIGIN_RPC && settings->follows.interface[0] != '\0';
    if (followed) {
        follow_interface(n, run, until_ms);
    }
    if (own_address_wait(run, &settings->found, found,
                         followed ? until_ms - fly_clock_boot_ms() : ADDRESS_MS, error) != FLY_OK) {
        node_keys_report_lost_address(n);
        return error->status;
    }
    if (followed || start.origin == ORIGIN_AUTO) {
        follow_record(run->advertise, &settings->follows);
        n->address.follows = settings->follows.interface[0] != '\0' && !found->nat;
    }
    if (!run->loopback && (found->nat || found->name[0] != '\0')) {
        fly_log_info("node.address", F_STR("advertised", run->advertise),
                     F_STR("name", found->name), F_STR("local", run->local));
    }
    if (!run->loopback && (found->nat || own_address_is_local(run->advertise))) {
        settings->found = *found; /* the next start needs it if DNS or an interface is late */
    }
    if (save(n, settings, &unsaved) != FLY_OK) {
        fly_log_warn("node.address_unsaved", F_STR("error", unsaved.text));
    }
    if (!run->loopback) { /* certificates also get an address that only --rpc has given */
        (void)fly_copy_string(settings->advertise, sizeof settings->advertise, run->advertise);
        certify_address(&n->identity);
    }
    return FLY_OK;
}

/* A node that has always had its machines from the settings of `run` stores none. */
void stored_settings_save_inventory(struct node *n)
{
    struct node_settings settings = start.saved;
    struct fly_error error;

    if (settings.inventory.machines[0] != '\0' &&
        (n->config->machines[0] != '\0' || start.drops_machines) &&
        (stored_inventory_take(n->config, &settings.inventory, &error) != FLY_OK ||
         save(n, &settings, &error) != FLY_OK)) {
        fly_log_warn("node.inventory_unsaved", F_STR("error", error.text));
    }
}
