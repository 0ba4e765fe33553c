#include "proto/model/workload.h"
#include "proto/base/sleep_time.h"

#include <sodium.h>
#include <string.h>

#include "proto/base/id.h"
#include "proto/base/private_subnet.h"
#include "proto/base/zone_data.h"
#include "proto/model/container/container.h"
#include "proto/model/git_source.h"
#include "proto/model/health_settings.h"
#include "proto/model/mounts.h"
#include "proto/model/placement.h"
#include "proto/model/service.h"
#include "proto/wire/validate.h"

#define DISK_DEFAULT UINT64_C(1000000000)
/* Compose files state no size, and disks are thin. */
#define DISK_OF_SERVICES UINT64_C(20000000000)

enum { USELESS_PORT = 8080 };

const char *workload_health(const Fly__V1__Workload *w)
{
    return w->health[0] != '\0' ? w->health : w->port != 0 ? "tcp" : "none";
}

bool workload_is_site(const Fly__V1__Workload *w)
{
    return w->n_command == 0 && w->folder.len != 0 && w->image == NULL;
}

uint64_t workload_disk(const Fly__V1__Workload *w)
{
    bool writes = w->n_command != 0; /* our own programs do not */

    if (w->disk_bytes == 0 && w->service != NULL) {
        return DISK_OF_SERVICES;
    }
    return w->disk_bytes != 0 ? w->disk_bytes : writes ? DISK_DEFAULT : WORKLOAD_DISK_MIN;
}

uint64_t workload_volume(const Fly__V1__Volume *volume)
{
    return volume->size_bytes != 0 ? volume->size_bytes : DISK_DEFAULT;
}

void workload_make_useless(Fly__V1__Workload *w)
{
    w->useless = 1;
    w->port = USELESS_PORT;
    w->remove = 1;
}

bool workload_is_demo(const Fly__V1__Workload *w)
{
    return w->useless != 0 && w->remove != 0 && w->restart != FLY__V1__RESTART__RESTART_ALWAYS &&
           w->n_env == 0 && w->env_commitment.len == 0 && w->folder.len == 0 &&
           w->disk_bytes == 0 && w->image == NULL && w->n_volumes == 0 && w->n_links == 0 &&
           w->stop_timeout_ms == 0 && w->stop_signal == 0 && w->check == NULL && w->sleep_ms == 0 &&
           w->n_disposable == 0 && w->subnet == 0 && !w->builder && !w->sticky &&
           !w->signals_main && !w->stop_first && !w->tmp_on_disk && !w->finds_port &&
           w->machine[0] == '\0' && w->time_zone[0] == '\0' &&
           !service_has_shared_network(w->service);
}

static bool health_ok(const char *health)
{
    size_t size = strlen(health);

    if (health[0] != '/') {
        return size == 0 || strcmp(health, "none") == 0 || strcmp(health, "tcp") == 0 ||
               strcmp(health, "any") == 0;
    }
    for (size_t i = 0; i < size; i++) {
        if (health[i] <= ' ' || health[i] > '~') {
            return false;
        }
    }
    return size <= WORKLOAD_HEALTH_MAX;
}

static enum fly_status check_command(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->useless != 0 && w->n_command != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a useless machine runs a built-in program: omit the command");
    }
    if (w->useless != 0 && (w->image != NULL || w->n_volumes != 0 || w->n_links != 0)) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "a useless machine cannot have an image, volumes or links: omit these options");
    }
    if (w->useless != 0 && w->folder.len != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a useless machine uses built-in files: omit the directory");
    }
    if (workload_is_site(w) && w->port == 0) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "a directory without a command is served as a static site, and needs a port");
    }
    if (w->useless == 0 && !workload_is_site(w) &&
        (w->n_command == 0 || w->command[0][0] == '\0')) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "no command given: specify the program to run in the VM");
    }
    if (w->n_command > WORKLOAD_WORDS_MAX) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "the command has too many arguments (%zu, limit %d): move the command into a script",
            w->n_command, WORKLOAD_WORDS_MAX);
    }
    return FLY_OK;
}

static enum fly_status check_env(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->n_env > WORKLOAD_VARIABLES_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "too many environment variables (%zu, limit %d): let the program read "
                             "some from a configuration file",
                             w->n_env, WORKLOAD_VARIABLES_MAX);
    }
    for (size_t i = 0; i < w->n_env; i++) {
        const char *name = w->env[i]->name;
        if (name[0] == '\0' || strchr(name, '=') != NULL) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "invalid environment variable name '%.64s': must not be empty or contain '='",
                name);
        }
        for (size_t k = 0; k < i; k++) {
            if (strcmp(w->env[k]->name, name) == 0) {
                return fly_error_set(
                    error, FLY_INVALID_ARGUMENT,
                    "environment variable '%.64s' is set twice: remove the duplicate", name);
            }
        }
    }
    return FLY_OK;
}

static enum fly_status check_sleep(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->sleep_ms != 0 && (w->sleep_ms < SLEEP_TIME_MIN_MS || w->sleep_ms > SLEEP_TIME_MAX_MS)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the idle time before sleep must be 1 second to 7 days");
    }
    if (w->sleep_ms != 0 && w->port == 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "--sleep needs a port: no connection would wake this program");
    }
    return FLY_OK;
}

static enum fly_status check_rest(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->port > UINT16_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid port %u: must be 1 to 65535, or 0", w->port);
    }
    if (!health_ok(w->health)) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid health check '%.64s': must be none, tcp, any, or a path such as /health",
            w->health);
    }
    if (w->port == 0 && strcmp(workload_health(w), "none") != 0) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "health check '%.64s' needs a port: specify the port that the program listens on",
            w->health);
    }
    if (w->stop_timeout_ms > WORKLOAD_STOP_TIMEOUT_MAX_MS) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the stop timeout is limited to 24 hours");
    }
    if (w->stop_signal > WORKLOAD_SIGNAL_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the stop signal must be 1 to %d",
                             WORKLOAD_SIGNAL_MAX);
    }
    if (w->ttl_s > WORKLOAD_TTL_MAX_S) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "a VM's time to live is limited to %d days: omit the setting for no time limit",
            WORKLOAD_TTL_MAX_S / 86400);
    }
    if (w->disk_bytes != 0 &&
        (w->disk_bytes < WORKLOAD_DISK_MIN || w->disk_bytes > WORKLOAD_DISK_MAX)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a VM's disk size must be 10 MB to 10 TB (default 1 GB)");
    }
    if (w->tmp_on_disk && w->image != NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "tmp_on_disk does not apply to an image, whose /tmp is on its disk");
    }
    if (w->folder.len != 0 && w->folder.len != FLY_WORKLOAD_SIZE) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the directory digest is %zu bytes long, expected %d", w->folder.len,
                             FLY_WORKLOAD_SIZE);
    }
    if (w->env_commitment.len != 0 && w->env_commitment.len != FLY_WORKLOAD_SIZE) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "the commitment to the environment variables is %zu bytes long, expected %d",
            w->env_commitment.len, FLY_WORKLOAD_SIZE);
    }
    return check_sleep(w, error);
}

/* A place in a VM: absolute, without parts that lead elsewhere, and printable. */
static bool path_ok(const char *path)
{
    size_t size = strlen(path);

    for (size_t i = 0; i < size; i++) {
        if ((unsigned char)path[i] < ' ' || path[i] == 0x7f) {
            return false;
        }
    }
    return path[0] == '/' && size <= WORKLOAD_PATH_MAX && strstr(path, "//") == NULL &&
           strstr(path, "/./") == NULL && strstr(path, "/../") == NULL &&
           (size < 2 || strcmp(path + size - 2, "/.") != 0) &&
           (size < 3 || strcmp(path + size - 3, "/..") != 0);
}

static enum fly_status check_image(const Fly__V1__Image *image, struct fly_error *error)
{
    if (image->n_layers == 0 || image->n_layers > WORKLOAD_LAYERS_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the image has %zu layers, but must have 1 to %d", image->n_layers,
                             WORKLOAD_LAYERS_MAX);
    }
    for (size_t i = 0; i < image->n_layers; i++) {
        const Fly__V1__Layer *layer = image->layers[i];
        if (layer->digest.len != FLY_WORKLOAD_SIZE || layer->size == 0 ||
            layer->size > WORKLOAD_LAYER_MAX) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "layer %zu of the image must have a digest of %d bytes, and a "
                                 "size of at most %llu GB",
                                 i + 1, FLY_WORKLOAD_SIZE,
                                 (unsigned long long)WORKLOAD_LAYER_MAX / 1000000000);
        }
        for (size_t k = 0; k < i; k++) { /* overlayfs takes none twice */
            if (memcmp(image->layers[k]->digest.data, layer->digest.data, FLY_WORKLOAD_SIZE) == 0) {
                return fly_error_set(
                    error, FLY_INVALID_ARGUMENT,
                    "layers %zu and %zu of the image are identical: omit the first of the two",
                    k + 1, i + 1);
            }
        }
    }
    if (strlen(image->user) > WORKLOAD_USER_MAX || strpbrk(image->user, " \t\r\n") != NULL) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "the image's user '%.64s' is not a name or a number, such as 1000:1000", image->user);
    }
    if (image->folder[0] != '\0' && !path_ok(image->folder)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the image's working directory '%.64s' is not an absolute path",
                             image->folder);
    }
    return FLY_OK;
}

static enum fly_status check_links(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->n_links > WORKLOAD_LINKS_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "a VM can have at most %d links",
                             WORKLOAD_LINKS_MAX);
    }
    for (size_t i = 0; i < w->n_links; i++) {
        const Fly__V1__Link *link = w->links[i];
        if (!fly_name_ok(link->name) || strcmp(link->name, "localhost") == 0 ||
            link->port > UINT16_MAX || (link->owner[0] != '\0' && !fly_name_ok(link->owner))) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "invalid link '%.64s:%u': expected the name of an app or VM, such as db",
                link->name, link->port);
        }
        for (size_t k = 0; k < i; k++) {
            if (strcmp(w->links[k]->name, link->name) == 0 && w->links[k]->port == link->port) {
                return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                     "link '%.64s:%u' is given twice: remove the duplicate",
                                     link->name, link->port);
            }
        }
    }
    return FLY_OK;
}

static enum fly_status check_release(const Fly__V1__Release *release, struct fly_error *error)
{
    const char *digest = release->digest;
    const char *process = release->process;

    if (process[0] != '\0' && !service_process_name_ok(process)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid process name '%.64s': use at most %d letters, digits, ., - "
                             "and _",
                             process, WORKLOAD_PROCESS_MAX);
    }
    return fly_name_ok(release->app) && release->number != 0 && digest[0] != '\0' &&
                   digest[strspn(digest, "0123456789abcdef")] == '\0' &&
                   strlen(digest) <= WORKLOAD_DIGEST_MAX &&
                   strlen(release->source) <= WORKLOAD_SOURCE_MAX &&
                   strlen(release->region) <= WORKLOAD_SOURCE_MAX &&
                   strlen(release->arch) < FLY_ARCH_SIZE &&
                   strlen(release->address) <= WORKLOAD_ADDRESS_MAX &&
                   strlen(release->branch) <= WORKLOAD_SOURCE_MAX &&
                   (release->commit[0] == '\0' || git_commit_ok(release->commit)) &&
                   (release->made_of.len == 0 || release->made_of.len == FLY_WORKLOAD_SIZE)
               ? FLY_OK
               : fly_error_set(
                     error, FLY_INVALID_ARGUMENT,
                     "invalid release %u of '%.64s': create releases with `flyrpc deploy`",
                     release->number, release->app);
}

static enum fly_status check_subnet(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->subnet != PRIVATE_SUBNET) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the subnet must be " PRIVATE_SUBNET_TEXT ", or 0");
    }
    if (w->release == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "only the replicas of an app can have a subnet");
    }
    if (w->container != NULL && w->container->host_network) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a program on the host's network cannot have a subnet");
    }
    return FLY_OK;
}

static enum fly_status check_project_choices(const Fly__V1__Workload *w, struct fly_error *error)
{
    const bool has_host_network = w->container != NULL && w->container->host_network;

    if (w->machine[0] != '\0' && !fly_name_ok(w->machine)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid machine name '%.64s'",
                             w->machine);
    }
    if (w->time_zone[0] != '\0' && !zone_name_ok(w->time_zone)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid time zone '%.64s'",
                             w->time_zone);
    }
    if (service_has_shared_network(w->service) &&
        (w->container == NULL || has_host_network || w->sleep_ms != 0)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "service %.64s shares a network with another service, so it cannot "
                             "sleep or use the host's network",
                             w->service->process);
    }
    if (service_joins_network(w->service) &&
        (w->port != 0 || w->n_publish > 0 || w->subnet != 0 || w->service->n_networks > 0 ||
         w->service->shares_network)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "service %.64s uses the network of %.64s: give its ports and networks "
                             "to that service",
                             w->service->process, w->service->network_of);
    }
    return FLY_OK;
}

/* A builder may mount, so it gets nothing that a read-only mount protects. */
static enum fly_status check_builder(const Fly__V1__Workload *w, struct fly_error *error)
{
    if (w->release != NULL || w->service != NULL || w->container != NULL || w->port != 0 ||
        w->n_publish + w->n_volumes + w->n_files + w->n_links + w->folder.len != 0 || w->useless ||
        w->ttl_s == 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a builder needs a time to live, and cannot have a release, port, "
                             "directory, volume, link or container settings");
    }
    return FLY_OK;
}

static bool is_newer(const Fly__V1__Workload *w)
{
    bool newer = w->base.n_unknown_fields != 0 || w->restart > FLY__V1__RESTART__RESTART_NO;

    for (size_t i = 0; i < w->n_env; i++) {
        newer = newer || w->env[i]->base.n_unknown_fields != 0;
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        newer = newer || w->volumes[i]->base.n_unknown_fields != 0;
    }
    for (size_t i = 0; i < w->n_links; i++) {
        newer = newer || w->links[i]->base.n_unknown_fields != 0;
    }
    newer = newer || (w->check != NULL && w->check->base.n_unknown_fields != 0);
    newer = newer || (w->release != NULL && w->release->base.n_unknown_fields != 0);
    newer = newer || (w->image != NULL && w->image->base.n_unknown_fields != 0);
    for (size_t i = 0; w->image != NULL && i < w->image->n_layers; i++) {
        newer = newer || w->image->layers[i]->base.n_unknown_fields != 0;
    }
    return newer;
}

enum fly_status workload_check(struct fly_bytes packed, struct fly_arena *arena,
                               const Fly__V1__Workload **out, struct fly_workload *digest,
                               struct fly_error *error)
{
    const ProtobufCMessageDescriptor *type = &fly__v1__workload__descriptor;

    if (packed.size > WORKLOAD_BYTES_MAX) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "the command is too long (%zu bytes, limit %d): move the command into a script",
            packed.size, WORKLOAD_BYTES_MAX);
    }
    fly_arena_reset(arena);
    enum fly_status status = validate_message(type, packed, arena->size, NULL, error);
    if (status == FLY_RESOURCE_EXHAUSTED) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "too many arguments or environment variables: let the program read "
                             "some from a configuration file");
    }
    if (status != FLY_OK) {
        return status;
    }
    const Fly__V1__Workload *w =
        (const Fly__V1__Workload *)(const void *)validate_unpack(type, packed, arena);
    if (is_newer(w)) {
        return fly_error_set(
            error, FLY_UNIMPLEMENTED,
            "the workload uses a feature that this version does not support: upgrade this node");
    }
    status = check_command(w, error);
    status = status == FLY_OK ? check_env(w, error) : status;
    status = status == FLY_OK ? check_rest(w, error) : status;
    status = status == FLY_OK && w->image != NULL ? check_image(w->image, error) : status;
    status = status == FLY_OK && w->check != NULL ? health_settings_check(w->check, error) : status;
    status = status == FLY_OK ? container_check_workload(w, error) : status;
    status = status == FLY_OK ? mounts_check(w, error) : status;
    status = status == FLY_OK ? check_links(w, error) : status;
    status = status == FLY_OK && w->service != NULL ? service_check(w->service, error) : status;
    status = status == FLY_OK && w->release != NULL ? check_release(w->release, error) : status;
    status = status == FLY_OK && w->subnet != 0 ? check_subnet(w, error) : status;
    status = status == FLY_OK ? check_project_choices(w, error) : status;
    status = status == FLY_OK && w->builder ? check_builder(w, error) : status;
    if (status == FLY_OK && digest != NULL) {
        (void)crypto_generichash(digest->bytes, sizeof digest->bytes, packed.data, packed.size,
                                 NULL, 0);
    }
    *out = w;
    return status;
}
