#include "node/config/config.h"

#include <errno.h>
#include <jansson.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "node/config/config_domains.h"
#include "node/config/config_gateway.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/small_file.h"
#include "proto/base/text.h"
#include "proto/base/time.h"
#include "proto/model/builder.h"
#include "proto/model/container/host_access.h"

enum { FILE_SIZE_MAX = 64 * 1024 };

#define SLICE_MEMORY_LEAST UINT64_C(16000000)
#define SLICE_MEMORY_MOST UINT64_C(4000000000)

enum kind { TEXT, SWITCH, LIST };
enum source { SOURCE_FILE_OR_ENVIRONMENT, SOURCE_FLAG };

struct setting {
    const char *key; /* flag and file */
    const char *variable;
    size_t offset;
    const char *fallback;     /* of run */
    const char *dev_fallback; /* NULL: as run */
    enum kind kind;
};

static const struct setting settings[] = {
    {"state", "FLYNODE_STATE", offsetof(struct node_config, state), ".flylight/state", NULL, TEXT},
    {"machines", "FLYNODE_MACHINES", offsetof(struct node_config, machines), "", NULL, TEXT},
    {"regions-file", "FLYNODE_REGIONS_FILE", offsetof(struct node_config, regions_file), "", NULL,
     TEXT},
    {"rpc", "FLYNODE_RPC", offsetof(struct node_config, rpc), "", "tcp://127.0.0.1:7401", TEXT},
    {"log-level", "FLYNODE_LOG_LEVEL", offsetof(struct node_config, log_level), "info", NULL, TEXT},
    {"log-format", "FLYNODE_LOG_FORMAT", offsetof(struct node_config, log_format), "text", NULL,
     TEXT},
    {"http", "FLYNODE_HTTP", offsetof(struct node_config, http), "", NULL, TEXT},
    {"http-cert", "FLYNODE_HTTP_CERT", offsetof(struct node_config, http_cert), "", NULL, TEXT},
    {"http-key", "FLYNODE_HTTP_KEY", offsetof(struct node_config, http_key), "", NULL, TEXT},
    {"http-insecure", "FLYNODE_HTTP_INSECURE", offsetof(struct node_config, http_insecure), "off",
     NULL, SWITCH},
    {"ui-dir", "FLYNODE_UI_DIR", offsetof(struct node_config, ui_dir), "", NULL, TEXT},
    {"release-dir", "FLYNODE_RELEASE_DIR", offsetof(struct node_config, release_dir),
     "/var/cache/flylight/release", NULL, TEXT},
    {"grpc", "FLYNODE_GRPC", offsetof(struct node_config, grpc), "", NULL, TEXT},
    {"nng", "FLYNODE_NNG", offsetof(struct node_config, nng), "", NULL, TEXT},
    {"events-pub", "FLYNODE_EVENTS_PUB", offsetof(struct node_config, events_pub), "off", NULL,
     TEXT},
    {"placement-transport", "FLYNODE_PLACEMENT_TRANSPORT",
     offsetof(struct node_config, placement_transport), "nng", NULL, TEXT},
    {"names", "FLYNODE_NAMES", offsetof(struct node_config, names), "", NULL, TEXT},
    {"names-tls", "FLYNODE_NAMES_TLS", offsetof(struct node_config, names_tls), "", NULL, TEXT},
    {"names-hosts", "FLYNODE_NAMES_HOSTS", offsetof(struct node_config, names_hosts), "", NULL,
     TEXT},
    {"domain", "FLYNODE_DOMAIN", offsetof(struct node_config, domain), "", NULL, LIST},
    {"domain-cert", "FLYNODE_DOMAIN_CERT", offsetof(struct node_config, domain_cert), "", NULL,
     TEXT},
    {"acme-server", "FLYNODE_ACME_SERVER", offsetof(struct node_config, acme_server),
     "https://acme-v02.api.letsencrypt.org/directory", NULL, TEXT},
    {"acme-ca", "FLYNODE_ACME_CA", offsetof(struct node_config, acme_ca), "", NULL, TEXT},
    {"acme-email", "FLYNODE_ACME_EMAIL", offsetof(struct node_config, acme_email), "", NULL, TEXT},
    {"acme-resolvers", "FLYNODE_ACME_RESOLVERS", offsetof(struct node_config, acme_resolvers), "",
     NULL, LIST},
    {"acme-dns-check", "FLYNODE_ACME_DNS_CHECK", offsetof(struct node_config, acme_dns_check), "on",
     NULL, SWITCH},
    {"trusted-proxies", "FLYNODE_TRUSTED_PROXIES", offsetof(struct node_config, trusted_proxies),
     "", NULL, LIST},
    {"lan-networks", "FLYNODE_LAN_NETWORKS", offsetof(struct node_config, lan_networks), "", NULL,
     LIST},
    {"proxy-protocol", "FLYNODE_PROXY_PROTOCOL", offsetof(struct node_config, proxy_protocol),
     "off", NULL, SWITCH},
    {"launches-per-minute", "FLYNODE_LAUNCHES_PER_MINUTE",
     offsetof(struct node_config, launches_per_minute), "", NULL, TEXT},
    {"vms-max", "FLYNODE_VMS_MAX", offsetof(struct node_config, vms_max), "0", NULL, TEXT},
    {"autospawn", "FLYNODE_AUTOSPAWN", offsetof(struct node_config, autospawn), "", NULL, TEXT},
    {"autospawn-token-file", "FLYNODE_AUTOSPAWN_TOKEN_FILE",
     offsetof(struct node_config, autospawn_token_file), "", NULL, TEXT},
    {"roles", "FLYNODE_ROLES", offsetof(struct node_config, roles), "", NULL, TEXT},
    {"name", "FLYNODE_NAME", offsetof(struct node_config, name), "", NULL, TEXT},
    {"region", "FLYNODE_REGION", offsetof(struct node_config, region), "", NULL, TEXT},
    {"gossip", "FLYNODE_GOSSIP", offsetof(struct node_config, gossip), "", NULL, TEXT},
    {"pub", "FLYNODE_PUB", offsetof(struct node_config, pub), "", NULL, TEXT},
    {"advertise", "FLYNODE_ADVERTISE", offsetof(struct node_config, advertise), "", NULL, TEXT},
    {"join", "FLYNODE_JOIN", offsetof(struct node_config, join), "", NULL, LIST},
    {"share", "FLYNODE_SHARE", offsetof(struct node_config, share), "", NULL, TEXT},
    {"regions", "FLYNODE_REGIONS", offsetof(struct node_config, regions), "", NULL, TEXT},
    {"host", "FLYNODE_HOST", offsetof(struct node_config, host), "", "", SWITCH},
    {"host-access", "FLYNODE_HOST_ACCESS", offsetof(struct node_config, host_access),
     HOST_ACCESS_FILE, NULL, TEXT},
    {"builder", "FLYNODE_BUILDER", offsetof(struct node_config, builder), BUILDER_AUTO, NULL, TEXT},
    {"runtime", "FLYNODE_RUNTIME", offsetof(struct node_config, runtime), "", NULL, TEXT},
    {"outbound", "FLYNODE_OUTBOUND", offsetof(struct node_config, outbound), "slirp", NULL, TEXT},
    {"vm-ports", "FLYNODE_VM_PORTS", offsetof(struct node_config, vm_ports), "20000-29999", NULL,
     TEXT},
    {"host-reserve", "FLYNODE_HOST_RESERVE", offsetof(struct node_config, host_reserve), "", NULL,
     TEXT},
    {"host-cores", "FLYNODE_HOST_CORES", offsetof(struct node_config, host_cores), "", NULL, TEXT},
    {"host-labels", "FLYNODE_HOST_LABELS", offsetof(struct node_config, host_labels), "", NULL,
     TEXT},
    {"slice-memory", "FLYNODE_SLICE_MEMORY", offsetof(struct node_config, slice_memory), "512MB",
     NULL, TEXT},
    {"members", "FLYNODE_MEMBERS", offsetof(struct node_config, members), "3", NULL, TEXT},
    {"etcd", "FLYNODE_ETCD", offsetof(struct node_config, etcd), "", NULL, TEXT},
    {"etcd-ca", "FLYNODE_ETCD_CA", offsetof(struct node_config, etcd_ca), "", NULL, TEXT},
    {"etcd-cert", "FLYNODE_ETCD_CERT", offsetof(struct node_config, etcd_cert), "", NULL, TEXT},
    {"etcd-key", "FLYNODE_ETCD_KEY", offsetof(struct node_config, etcd_key), "", NULL, TEXT},
    {"flush-interval", "FLYNODE_FLUSH_INTERVAL", offsetof(struct node_config, flush_interval),
     "50ms", NULL, TEXT},
    {"reads-per-second", "FLYNODE_READS_PER_SECOND", offsetof(struct node_config, reads_per_second),
     "0", "0", TEXT},
    {"changes-per-second", "FLYNODE_CHANGES_PER_SECOND",
     offsetof(struct node_config, changes_per_second), "0", "0", TEXT},
    {"log-requests", "FLYNODE_LOG_REQUESTS", offsetof(struct node_config, log_requests), "off",
     "off", SWITCH},
    {"status", "FLYNODE_STATUS", offsetof(struct node_config, status), "off", "off", TEXT},
    {"revocation", "FLYNODE_REVOCATION", offsetof(struct node_config, revocation), "", NULL, TEXT},
    {"beacon", "FLYNODE_BEACON", offsetof(struct node_config, beacon), "on", NULL, SWITCH},
    {"mdns", "FLYNODE_MDNS", offsetof(struct node_config, mdns), "on", NULL, SWITCH},
    {"floating-address", "FLYNODE_FLOATING_ADDRESS", offsetof(struct node_config, floating_address),
     "", NULL, TEXT},
};

static const char *const levels[] = {"error", "warn", "info", "debug"};

static enum fly_status too_long(const char *key, size_t size, struct fly_error *error)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s is longer than %zu bytes", key, size - 1);
}

static enum fly_status set_switch(char *to, const char *key, const char *value,
                                  struct fly_error *error)
{
    static const char *const on[] = {"on", "true", "yes", "1"};
    static const char *const off[] = {"off", "false", "no", "0"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(on); i++) {
        if (strcasecmp(value, on[i]) == 0 || strcasecmp(value, off[i]) == 0) {
            (void)fly_copy_string(to, CONFIG_TEXT_SIZE,
                                  strcasecmp(value, on[i]) == 0 ? "on" : "off");
            return FLY_OK;
        }
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid %s '%.32s': must be on or off", key,
                         value);
}

/* A list's source takes the place of weaker ones; only flags may come several times. */
static enum fly_status set_list(struct node_config *c, const struct setting *setting,
                                const char *value, enum source source, struct fly_error *error)
{
    char *to = (char *)c + setting->offset;
    uint32_t bit = 1;

    for (const struct setting *earlier = settings; earlier < setting; earlier++) {
        bit <<= earlier->kind == LIST;
    }
    size_t used = source == SOURCE_FLAG && (c->lists_by_flag & bit) != 0 ? strlen(to) : 0;
    size_t size = strlen(value);

    if (used + (used > 0) + size >= CONFIG_LIST_SIZE) {
        return too_long(setting->key, CONFIG_LIST_SIZE, error);
    }
    if (used > 0) {
        to[used++] = ',';
    }
    memcpy(to + used, value, size + 1);
    c->lists_by_flag = source == SOURCE_FLAG ? c->lists_by_flag | bit : c->lists_by_flag & ~bit;
    return FLY_OK;
}

static const struct setting *find(const char *key)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(settings); i++) {
        if (fly_text_same_name(settings[i].key, key)) {
            return &settings[i];
        }
    }
    return NULL;
}

static enum fly_status set_from(struct node_config *c, const char *key, const char *value,
                                enum source source, struct fly_error *error)
{
    const struct setting *setting = find(key);

    if (setting == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "unknown setting '%.64s'", key);
    }
    char bare[CONFIG_LIST_SIZE];
    if (!fly_copy_string(bare, sizeof bare, value)) {
        return too_long(key, sizeof bare, error);
    }
    fly_text_bare(bare);
    /* a file whose name begins or ends so is meant as it is */
    if (access(value, F_OK) != 0) {
        value = bare;
    }
    char *to = (char *)c + setting->offset;
    if (setting->kind == SWITCH) {
        return set_switch(to, key, value, error);
    }
    if (setting->kind == LIST) {
        return set_list(c, setting, value, source, error);
    }
    return fly_copy_string(to, CONFIG_TEXT_SIZE, value) ? FLY_OK
                                                        : too_long(key, CONFIG_TEXT_SIZE, error);
}

enum fly_status config_set(struct node_config *c, const char *key, const char *value,
                           struct fly_error *error)
{
    struct node_config before = *c;
    enum fly_status status = set_from(c, key, value, SOURCE_FLAG, error);

    if (status != FLY_OK) {
        *c = before;
    }
    return status;
}

/* What a value of JSON would be as a flag; false: nothing. */
static bool flag_text(const json_t *value, char out[static CONFIG_LIST_SIZE])
{
    if (json_is_string(value)) {
        return fly_copy_string(out, CONFIG_LIST_SIZE, json_string_value(value));
    }
    if (json_is_integer(value)) {
        (void)snprintf(out, CONFIG_LIST_SIZE, "%lld", (long long)json_integer_value(value));
    } else if (json_is_boolean(value)) {
        (void)fly_copy_string(out, CONFIG_LIST_SIZE, json_is_true(value) ? "on" : "off");
    }
    return json_is_integer(value) || json_is_boolean(value);
}

/* Lists are told with commas. */
static bool list_text(const json_t *list, char out[static CONFIG_LIST_SIZE])
{
    char part[CONFIG_LIST_SIZE];
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!flag_text(json_array_get(list, i), part) ||
            used + strlen(part) + 2 > CONFIG_LIST_SIZE) {
            return false;
        }
        fly_text_append(out, CONFIG_LIST_SIZE, &used, "%s%s", i > 0 ? "," : "", part);
    }
    return true;
}

static enum fly_status set_json(struct node_config *c, const char *key, const json_t *value,
                                struct fly_error *error)
{
    char text[CONFIG_LIST_SIZE];

    if (!(json_is_array(value) ? list_text(value, text) : flag_text(value, text))) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "%.64s must be a string, a number, or a short list of strings or numbers", key);
    }
    return set_from(c, key, text, SOURCE_FILE_OR_ENVIRONMENT, error);
}

/* A setting is there once, in one of its spellings. */
static enum fly_status check_once(const json_t *root, const char *key, struct fly_error *error)
{
    const char *other = NULL;
    json_t *value = NULL;

    json_object_foreach((json_t *)(uintptr_t)root, other, value)
    {
        if (strcmp(other, key) != 0 && fly_text_same_name(other, key)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "%.64s and %.64s are the same setting: remove one", key, other);
        }
    }
    return FLY_OK;
}

static enum fly_status load_file(struct node_config *c, const char *path, struct fly_error *error)
{
    char text[FILE_SIZE_MAX];
    json_error_t at;

    if (access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
        return FLY_OK;
    }
    if (small_file_read(path, SMALL_FILE_PUBLIC, text, sizeof text, error) != FLY_OK) {
        return FLY_INVALID_ARGUMENT;
    }
    json_t *root = json_loads(text, JSON_REJECT_DUPLICATES, &at);
    if (root == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s:%d: %s", path, at.line, at.text);
    }
    enum fly_status status = json_is_object(root)
                                 ? FLY_OK
                                 : fly_error_set(error, FLY_INVALID_ARGUMENT, "not a JSON object");
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach(root, key, value)
    {
        status = status == FLY_OK ? check_once(root, key, error) : status;
        status = status == FLY_OK ? set_json(c, key, value, error) : status;
    }
    json_decref(root);
    return status == FLY_OK ? FLY_OK : fly_error_wrap(error, "%s", path);
}

static enum fly_status load_files(struct node_config *c, bool dev, struct fly_error *error)
{
    char path[4096];
    const char *base = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    enum fly_status status = load_file(c, "/etc/flylight/flynode.json", error);

    if (status != FLY_OK) {
        return status;
    }
    if (dev) { /* the package turns NAT on for its service, and `dev` leaves the firewall alone */
        (void)fly_copy_string(c->outbound, sizeof c->outbound, find("outbound")->fallback);
    }
    if (base != NULL && base[0] == '/') {
        (void)snprintf(path, sizeof path, "%s/flylight/flynode.json", base);
    } else if (home != NULL && home[0] == '/') {
        (void)snprintf(path, sizeof path, "%s/.config/flylight/flynode.json", home);
    } else {
        return FLY_OK;
    }
    return load_file(c, path, error);
}

static enum fly_status load(struct node_config *out, bool dev, struct fly_error *error)
{
    *out = (struct node_config){.lists_by_flag = 0};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(settings); i++) {
        const struct setting *s = &settings[i];
        const char *value = dev && s->dev_fallback != NULL ? s->dev_fallback : s->fallback;
        FLY_CHECK(value[0] == '\0' ||
                  set_from(out, s->key, value, SOURCE_FILE_OR_ENVIRONMENT, error) == FLY_OK);
    }
    enum fly_status status = load_files(out, dev, error);
    for (size_t i = 0; status == FLY_OK && i < FLY_ARRAY_COUNT(settings); i++) {
        const char *value = getenv(settings[i].variable);
        if (value != NULL) {
            status = set_from(out, settings[i].key, value, SOURCE_FILE_OR_ENVIRONMENT, error);
            if (status != FLY_OK) {
                return fly_error_wrap(error, "%s", settings[i].variable);
            }
        }
    }
    return status;
}

enum fly_status config_load(struct node_config *out, struct fly_error *error)
{
    return load(out, true, error);
}

enum fly_status config_load_run(struct node_config *out, struct fly_error *error)
{
    return load(out, false, error);
}

/* RPC off loopback needs TLS and joined nodes, which `dev` has not. */
static bool loopback(const char *url)
{
    return strncmp(url, "tcp://127.", 10) == 0 || strncmp(url, "tcp://[::1]:", 12) == 0 ||
           strncmp(url, "ipc://", 6) == 0;
}

enum fly_status config_check_log(const struct node_config *c, struct fly_error *error)
{
    bool known = false;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(levels); i++) {
        known |= strcasecmp(levels[i], c->log_level) == 0;
    }
    if (!known) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid log-level '%.32s': must be one of error, warn, info, debug",
                             c->log_level);
    }
    if (strcmp(c->log_format, "text") != 0 && strcmp(c->log_format, "json") != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid log-format '%.32s': must be text or json", c->log_format);
    }
    return FLY_OK;
}

enum fly_status config_take_slice_memory(const struct node_config *c, uint64_t *out,
                                         struct fly_error *error)
{
    if (fly_size_parse(c->slice_memory, out) && *out >= SLICE_MEMORY_LEAST &&
        *out <= SLICE_MEMORY_MOST) {
        return FLY_OK;
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "invalid slice-memory '%.32s': must be from 16MB to 4GB, such as 512MB",
                         c->slice_memory);
}

enum fly_status config_check(const struct node_config *c, struct config_http *http,
                             struct fly_error *error)
{
    enum fly_status status = config_check_log(c, error);
    struct config_agent agent;
    uint64_t memory = 0;
    struct config_address rpc;
    struct config_names names;
    struct config_nng nng;

    if (status == FLY_OK && !loopback(c->rpc)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "rpc '%.64s' is not on loopback: flynode dev runs without TLS; use "
                             "tcp://127.0.0.1:PORT, tcp://[::1]:PORT or ipc:///PATH",
                             c->rpc);
    }
    if (!config_address_parse(c->rpc, CONFIG_RPC_PORT, &rpc)) { /* ipc */
        FLY_CHECK(config_address_parse("127.0.0.1", CONFIG_RPC_PORT, &rpc));
    }
    status = status == FLY_OK ? config_take_slice_memory(c, &memory, error) : status;
    status = status == FLY_OK ? config_take_agent(c, &agent, error) : status;
    status = status == FLY_OK ? config_take_names(c, &rpc, &names, error) : status;
    status = status == FLY_OK ? config_check_domains(c, error) : status;
    status = status == FLY_OK ? config_check_grpc(c, &rpc, false, error) : status;
    status = status == FLY_OK ? config_take_nng(c, &rpc, &nng, error) : status;
    if (status == FLY_OK && nng.told && nng.on && !nng.address.loopback) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "nng '%.64s' is not on loopback: flynode dev runs without TLS",
                             c->nng);
    }
    return status == FLY_OK ? config_take_http(c, &rpc, http, error) : status;
}

enum fly_log_level config_log_level(const struct node_config *c)
{
    size_t i = 0;

    while (strcasecmp(levels[i], c->log_level) != 0) {
        i++;
    }
    return (enum fly_log_level)i;
}
