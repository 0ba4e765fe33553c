#include "node/platform/runtime/keeper/fs/volume_cover.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_bind.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"
#include "proto/base/kept_volume.h"
#include "proto/base/start_script.h"

enum { NAME_SIZE = 96 };

/* NULL: there are no more. */
static const char *linked_file(const struct volume_place *place, size_t index)
{
    return json_string_value(json_array_get(json_object_get(place->entry, "linked_files"), index));
}

static const char *service_of(const struct vm *vm)
{
    return fly_json_text(json_object_get(vm->json, "service"), "process");
}

const char *volume_cover_origin(const struct vm *vm, const struct volume_place *place,
                                char out[static PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s:%s", service_of(vm), fly_json_text(place->entry, "path"));
    return out;
}

/* At another path, or in another service, the release's files have nothing to do with the volume's.
 */
static bool is_at_origin(const struct vm *vm, const struct volume_place *place, char *origin)
{
    const char *service = strsep(&origin, ":");

    return origin != NULL && start_script_path_is(fly_json_text(place->entry, "path"), origin) &&
           fly_json_text(place->entry, "subpath")[0] == '\0' &&
           (service[0] == '\0' || service_of(vm)[0] == '\0' ||
            strcmp(service, service_of(vm)) == 0);
}

enum volume_cover volume_cover_decide(const struct vm *vm, const struct volume_place *place)
{
    const char *covers = fly_json_text(place->entry, "covers");
    const bool is_project = strcmp(covers, "project") == 0;
    const bool has_links = linked_file(place, 0) != NULL;
    const char *path = has_links ? linked_file(place, 0) : fly_json_text(place->entry, "path");
    char origin[PATH_MAX] = "";
    char file[NAME_SIZE];

    if (covers[0] == '\0' || place->disk[0] == '\0' ||
        (vm->layers == NULL && (vm->folder == NULL || !start_script_path_below(path, "/app")))) {
        return VOLUME_COVER_IGNORE;
    }
    (void)snprintf(file, sizeof file, "%s/" KEPT_VOLUME_ORIGIN, place->disk);
    const bool is_kept = place->nested && readlink(file, origin, sizeof origin - 1) > 0;
    if (is_kept && is_project && !has_links && is_at_origin(vm, place, origin) &&
        !json_is_true(json_object_get(place->entry, "read_only"))) {
        return VOLUME_COVER_MERGE;
    }
    /* A mounted directory of a Compose project has the report of its own merge. */
    (void)snprintf(file, sizeof file, "%s/" KEPT_VOLUME_MANIFEST, place->disk);
    const bool is_mounted_directory = place->nested && !is_kept && access(file, F_OK) == 0;
    const bool is_borrowed = json_is_true(json_object_get(place->entry, "borrowed"));
    return (is_project || is_kept || has_links) && !is_mounted_directory && !is_borrowed
               ? VOLUME_COVER_REPORT
               : VOLUME_COVER_IGNORE;
}

int volume_cover_open(const struct vm *vm, const struct volume_place *place, int image_root)
{
    const char *file = linked_file(place, 0);
    const char *path = file != NULL ? file : fly_json_text(place->entry, "path");
    char directory[PATH_MAX];

    path += vm->layers == NULL ? strnlen(path, strlen("/app")) : 0;
    const size_t size = file != NULL ? (size_t)(strrchr(path, '/') - path) : strlen(path);
    (void)snprintf(directory, sizeof directory, ".%.*s", (int)size, path);
    return vm->layers != NULL ? volume_open_in_image(image_root, directory, O_DIRECTORY)
                              : volume_open_beneath(vm->folder, directory, O_RDONLY | O_DIRECTORY);
}

static json_t *with_inner_mounts(json_t *step, const struct vm *vm,
                                 const struct volume_place *place)
{
    const json_t *const mounts[] = {vm->volumes, vm->container.host_paths, vm->container.tmpfs};
    const char *outer = fly_json_text(place->entry, "path");

    for (size_t k = 0; k < FLY_ARRAY_COUNT(mounts); k++) {
        for (size_t i = 0; i < json_array_size(mounts[k]); i++) {
            const char *path = fly_json_text(json_array_get(mounts[k], i), "path");
            if (start_script_path_below(path, outer)) {
                (void)json_array_append_new(step, json_string(path + strlen(outer) + 1));
            }
        }
    }
    return step;
}

json_t *volume_cover_merge_step(const struct vm *vm, const struct volume_place *place)
{
    json_t *untracked = json_object_get(vm->json, "untracked");

    return with_inner_mounts(
        json_is_string(untracked)
            ? json_pack("[s, s, O]", "follow-checkout", place->image, untracked)
            : json_pack("[s, s]", "follow", place->image),
        vm, place);
}

json_t *volume_cover_report_step(const struct vm *vm, const struct volume_place *place,
                                 bool has_directory)
{
    static const uint8_t key[crypto_shorthash_KEYBYTES];
    const bool has_links = linked_file(place, 0) != NULL;
    uint8_t hash[crypto_shorthash_BYTES];
    char text[PATH_MAX];
    char list[NAME_SIZE];
    struct stat info;

    (void)volume_cover_origin(vm, place, text);
    (void)crypto_shorthash(hash, (const uint8_t *)text, strlen(text), key);
    (void)snprintf(list, sizeof list, "covered-%016" PRIx64, fly_load_u64(hash));
    if (!has_directory &&
        (stat(volume_beside(place->image, list, text), &info) != 0 || info.st_size == 0)) {
        (void)mknod(text, S_IFREG | 0600, 0);
        return NULL;
    }
    json_t *step = json_pack("[s, s, s, s, s, s]", "find-hidden", place->image, list,
                             place->nested ? "data" : "", fly_json_text(place->entry, "subpath"),
                             has_links ? "only" : "except");
    for (size_t i = 0; linked_file(place, i) != NULL; i++) {
        (void)json_array_append_new(step, json_string(strrchr(linked_file(place, i), '/') + 1));
    }
    return has_links ? step : with_inner_mounts(step, vm, place);
}
