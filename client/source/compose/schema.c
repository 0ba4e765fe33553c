/*
 * schema - the type of each key of the Compose specification. A rule checks the values at its path
 * and replaces each with its long form. Keys without a rule stay as they are.
 */
#include <string.h>

#include "client/source/compose/parts.h"
#include "proto/base/check.h"

enum { PORT_BYTES = 512 };

struct type {
    json_t *(*convert)(json_t *value);
    const char *expected;
    const char *shorthand; /* a string stands for a mapping with this key */
};

static json_t *to_section(json_t *value)
{
    return json_is_object(value) ? json_incref(value) : NULL;
}

static json_t *to_mapping(json_t *value)
{
    const char *key = NULL;
    const json_t *item = NULL;
    void *next = NULL;

    json_object_foreach_safe(value, next, key, item)
    {
        if (strncmp(key, "x-", 2) == 0 && strcmp(key, "x-flylight") != 0) {
            (void)json_object_del(value, key);
        }
    }
    return to_section(value);
}

static json_t *to_resource(json_t *value)
{
    return json_is_null(value) ? json_object() : to_mapping(value);
}

static json_t *to_attachment(json_t *value)
{
    return json_is_null(value) ? value : to_mapping(value);
}

static json_t *to_sequence(json_t *value)
{
    return json_is_array(value) ? json_incref(value) : NULL;
}

static json_t *to_one_or_more(json_t *value)
{
    return json_is_string(value) ? json_pack("[O]", value) : to_sequence(value);
}

static json_t *to_test(json_t *value)
{
    return json_is_string(value) ? json_pack("[sO]", "CMD-SHELL", value) : compose_to_list(value);
}

/* A list of names stands for a mapping in which each name has a copy of `each`. */
static json_t *to_names(json_t *value, json_t *each)
{
    json_t *names = json_is_array(value) ? json_object() : to_section(value);

    for (size_t i = 0; names != NULL && i < json_array_size(value); i++) {
        if (json_object_set_new(names, json_string_value(json_array_get(value, i)),
                                json_copy(each)) != 0) {
            json_decref(names);
            names = NULL;
        }
    }
    json_decref(each);
    return names;
}

static json_t *to_networks(json_t *value)
{
    return to_names(value, json_null());
}

static json_t *to_dependencies(json_t *value)
{
    return to_names(value, json_pack("{s:s,s:b}", "condition", "service_started", "required", 1));
}

static json_t *to_ulimit(json_t *value)
{
    return json_is_object(value) ? json_incref(value) : compose_to_integer(value);
}

static json_t *to_count(json_t *value)
{
    const char *text = json_string_value(value);

    return text != NULL && strcmp(text, "all") == 0 ? json_integer(-1) : compose_to_integer(value);
}

static json_t *to_external(json_t *value)
{
    return json_is_object(value) ? json_incref(value) : compose_to_bool(value);
}

static const struct type section = {to_section, "a mapping", NULL};
static const struct type mapping = {to_mapping, "a mapping", NULL};
static const struct type resource = {to_resource, "a mapping", NULL};
static const struct type attachment = {to_attachment, "a mapping", NULL};
static const struct type sequence = {to_sequence, "a list", NULL};
static const struct type one_or_more = {to_one_or_more, "a path or a list", NULL};
static const struct type text = {compose_to_text, "text", NULL};
static const struct type flag = {compose_to_bool, "true or false", NULL};
static const struct type integer = {compose_to_integer, "a whole number", NULL};
static const struct type number = {compose_to_number, "a number", NULL};
static const struct type bytes = {compose_to_bytes, "a size such as 512m or 2g", NULL};
static const struct type duration = {compose_to_duration, "a time such as 30s or 1m30s", NULL};
static const struct type mode = {compose_to_mode, "an octal mode such as 0440", NULL};
static const struct type list = {compose_to_list, "a list of text values", NULL};
static const struct type pairs = {compose_to_pairs, "a mapping or a list of NAME=VALUE", NULL};
static const struct type labels = {compose_to_labels, "a mapping or a list of NAME=VALUE", NULL};
static const struct type words = {NULL, "a list, or text in which all quotes are closed", NULL};
static const struct type hosts = {compose_to_hosts, "a mapping or a list of NAME=ADDRESS", NULL};
static const struct type mount = {compose_to_mount, "a list of [SOURCE:]TARGET[:OPTIONS]", NULL};
static const struct type device = {compose_to_device, "a list of SOURCE[:TARGET[:rwm]]", NULL};
static const struct type ports = {
    compose_to_ports, "a list of at most 16384 ports, as [[IP:]PUBLISHED:]TARGET[/udp]", NULL};
static const struct type test = {to_test, "a command or a list", NULL};
static const struct type networks = {to_networks, "a mapping or a list of networks", NULL};
static const struct type dependencies = {to_dependencies, "a mapping or a list of services", NULL};
static const struct type ulimit = {to_ulimit, "a number, or soft and hard", NULL};
static const struct type count = {to_count, "a number or all", NULL};
static const struct type external = {to_external, "true or false", NULL};
static const struct type build = {to_mapping, "a path or a mapping", "context"};
static const struct type extends = {to_mapping, "a service or a mapping", "service"};
static const struct type file = {to_mapping, "a list of paths or mappings", "path"};
static const struct type grant = {to_mapping, "a list of names or mappings", "source"};

/* A path has one word for each level: alternatives with | between them, * for every key, or [] for
 * every item. The rule of a parent comes before the rules below it. */
#define SERVICE "services * "
#define RESOURCE "volumes|networks|secrets|configs * "
static const struct rule {
    const char *path;
    const struct type *type;
} rules[] = {
    {"name", &text},
    {"include", &sequence},
    {"include []", &file},
    {"include [] path|env_file", &list},
    {"include [] project_directory", &text},
    {"services|volumes|networks|secrets|configs", &section},
    {"services *", &resource},
    {"volumes|networks|secrets|configs *", &resource},
    {RESOURCE "name|driver|file|environment|content", &text},
    {RESOURCE "labels|driver_opts", &labels},
    {RESOURCE "external", &external},
    {RESOURCE "internal|attachable|enable_ipv4|enable_ipv6", &flag},
    {RESOURCE "ipam", &mapping},
    {SERVICE "image|container_name|hostname|domainname|user|working_dir|restart|stop_signal|"
             "network_mode|pid|ipc|uts|userns_mode|platform|pull_policy|runtime|cpuset|cgroup|"
             "cgroup_parent|mac_address",
     &text},
    {SERVICE "init|privileged|read_only|stdin_open|tty|oom_kill_disable|attach", &flag},
    {SERVICE "scale|pids_limit|cpu_count|cpu_shares|cpu_quota|cpu_period|oom_score_adj", &integer},
    {SERVICE "cpus|cpu_percent", &number},
    {SERVICE "mem_limit|mem_reservation|memswap_limit|mem_swappiness|shm_size", &bytes},
    {SERVICE "stop_grace_period", &duration},
    {SERVICE "cap_add|cap_drop|dns|dns_opt|dns_search|expose|external_links|group_add|links|"
             "profiles|security_opt|tmpfs|volumes_from|device_cgroup_rules|label_file",
     &list},
    {SERVICE "command|entrypoint", &words},
    {SERVICE "environment", &pairs},
    {SERVICE "labels|annotations|sysctls", &labels},
    {SERVICE "extra_hosts", &hosts},
    {SERVICE "extends", &extends},
    {SERVICE "extends service|file", &text},
    {SERVICE "env_file", &one_or_more},
    {SERVICE "env_file []", &file},
    {SERVICE "env_file [] path|format", &text},
    {SERVICE "env_file [] required", &flag},
    {SERVICE "healthcheck|deploy|logging", &mapping},
    {SERVICE "logging options", &labels},
    {SERVICE "healthcheck test", &test},
    {SERVICE "healthcheck interval|timeout|start_period|start_interval", &duration},
    {SERVICE "healthcheck retries", &integer},
    {SERVICE "healthcheck disable", &flag},
    {SERVICE "depends_on", &dependencies},
    {SERVICE "depends_on *", &resource},
    {SERVICE "depends_on * condition", &text},
    {SERVICE "depends_on * required|restart", &flag},
    {SERVICE "networks", &networks},
    {SERVICE "networks *", &attachment},
    {SERVICE "networks * aliases", &list},
    {SERVICE "networks * priority|gw_priority", &integer},
    {SERVICE "ports", &ports},
    {SERVICE "ports [] target", &integer},
    {SERVICE "ports [] published|host_ip|protocol|mode", &text},
    {SERVICE "volumes|devices|secrets|configs", &sequence},
    {SERVICE "volumes []", &mount},
    {SERVICE "volumes [] type|source|target", &text},
    {SERVICE "volumes [] read_only", &flag},
    {SERVICE "volumes [] bind|volume|tmpfs", &mapping},
    {SERVICE "volumes [] bind|volume create_host_path|nocopy", &flag},
    {SERVICE "volumes [] volume subpath", &text},
    {SERVICE "volumes [] tmpfs size", &bytes},
    {SERVICE "devices []", &device},
    {SERVICE "secrets|configs []", &grant},
    {SERVICE "secrets|configs [] source|target|uid|gid", &text},
    {SERVICE "secrets|configs [] mode", &mode},
    {SERVICE "ulimits", &section},
    {SERVICE "ulimits *", &ulimit},
    {SERVICE "ulimits * soft|hard", &integer},
    {SERVICE "build", &build},
    {SERVICE "build context|dockerfile|dockerfile_inline|target|network", &text},
    {SERVICE "build args", &pairs},
    {SERVICE "build labels|additional_contexts", &labels},
    {SERVICE "build tags|platforms|cache_from|cache_to", &list},
    {SERVICE "build no_cache|pull|privileged", &flag},
    {SERVICE "build extra_hosts", &hosts},
    {SERVICE "build shm_size", &bytes},
    {SERVICE "build secrets", &sequence},
    {SERVICE "build secrets []", &grant},
    {SERVICE "deploy replicas", &integer},
    {SERVICE "deploy labels", &labels},
    {SERVICE "deploy resources|placement|restart_policy|update_config|rollback_config", &mapping},
    {SERVICE "deploy resources limits|reservations", &mapping},
    {SERVICE "deploy resources limits|reservations cpus", &number},
    {SERVICE "deploy resources limits|reservations memory", &bytes},
    {SERVICE "deploy resources limits|reservations pids", &integer},
    {SERVICE "deploy resources reservations devices [] count", &count},
    {SERVICE "deploy restart_policy|update_config|rollback_config delay|window|monitor", &duration},
    {SERVICE "deploy restart_policy|update_config|rollback_config max_attempts|parallelism",
     &integer},
};

/* A place is [parent, key or index, origin, name for messages]. */
static json_t *value_at(const json_t *place)
{
    const json_t *parent = json_array_get(place, 0);
    const json_t *key = json_array_get(place, 1);

    return json_is_string(key) ? json_object_get(parent, json_string_value(key))
                               : json_array_get(parent, (size_t)json_integer_value(key));
}

static bool word_has(const char *word, const char *key)
{
    const size_t key_size = strlen(key);

    for (;; word++) {
        const size_t size = strcspn(word, "| ");
        if ((size == key_size && strncmp(word, key, size) == 0) || word[0] == '*') {
            return true;
        }
        word += size;
        if (*word != '|') {
            return false;
        }
    }
}

static void add_matches(json_t *places, const json_t *place, const char *word)
{
    json_t *value = value_at(place);
    json_t *origin = json_array_get(place, 2);
    const char *name = json_string_value(json_array_get(place, 3));
    const char *key = NULL;
    const json_t *item = NULL;

    for (size_t i = 0; word[0] == '[' && i < json_array_size(value); i++) {
        (void)json_array_append_new(places,
                                    json_pack("[OIOs]", value, (json_int_t)i, origin, name));
    }
    json_object_foreach(value, key, item)
    {
        if (word[0] != '[' && word_has(word, key)) {
            (void)json_array_append_new(places, json_pack("[OsOs++]", value, key,
                                                          compose_below(origin, key), name,
                                                          name[0] != '\0' ? "." : "", key));
        }
    }
}

static json_t *find_places(const struct compose_document *document, const char *path)
{
    json_t *places = json_pack("[[[O]iOs]]", document->values, 0, document->origins, "");

    for (const char *word = path; *word != '\0'; word += *word == ' ') {
        json_t *below = json_array();
        for (size_t i = 0; i < json_array_size(places); i++) {
            add_matches(below, json_array_get(places, i), word);
        }
        json_decref(places);
        places = below;
        word += strcspn(word, " ");
    }
    return places;
}

static json_t *convert(struct compose_reader *r, const json_t *place, const struct type *type)
{
    json_t *value = value_at(place);
    bool cut = false;

    if (type->shorthand != NULL && json_is_string(value)) {
        return json_pack("{s:O}", type->shorthand, value);
    }
    if (type != &words) {
        return type->convert(value);
    }
    json_t *command = compose_to_words(value, &cut);
    if (cut) {
        (void)json_array_append_new(
            r->warnings,
            json_sprintf("%s: %s ends at its first ; & | < or >, as in Docker Compose, because no "
                         "shell runs it. Use sh -c '…' to run all of it",
                         compose_text(json_array_get(place, 2), ORIGIN_LINE),
                         json_string_value(json_array_get(place, 3))));
    }
    return command;
}

static bool apply_at(struct compose_reader *r, const json_t *place, const struct type *type)
{
    json_t *parent = json_array_get(place, 0);
    const json_t *key = json_array_get(place, 1);
    const json_t *origin = json_array_get(place, 2);
    const bool takes_null = type == &resource || type == &attachment;

    if (json_is_null(value_at(place)) && json_is_string(key) && type == &words) {
        return true; /* in an override file, this restores the image's command */
    }
    if (json_is_null(value_at(place)) && json_is_string(key) && !takes_null) {
        (void)json_object_del(parent, json_string_value(key));
        return true;
    }
    json_t *value = convert(r, place, type);
    if (value == NULL) {
        return compose_refuse(r, origin, "%.120s must be %s",
                              json_string_value(json_array_get(place, 3)), type->expected);
    }
    const size_t created = type == &ports ? json_array_size(value) * PORT_BYTES : 0;
    (void)(json_is_string(key)
               ? json_object_set_new(parent, json_string_value(key), value)
               : json_array_set_new(parent, (size_t)json_integer_value(key), value));
    return compose_spend(r, origin, created);
}

static bool apply(struct compose_reader *r, const struct compose_document *document,
                  const struct rule *rule)
{
    json_t *places = find_places(document, rule->path);
    bool ok = true;

    for (size_t i = 0; ok && i < json_array_size(places); i++) {
        ok = apply_at(r, json_array_get(places, i), rule->type);
    }
    json_decref(places);
    return ok;
}

bool compose_normalize(struct compose_reader *r, const struct compose_document *document)
{
    bool ok = true;

    for (size_t i = 0; ok && i < FLY_ARRAY_COUNT(rules); i++) {
        ok = apply(r, document, &rules[i]);
    }
    return ok;
}
