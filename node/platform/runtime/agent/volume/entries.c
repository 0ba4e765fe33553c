/*
 * entries - the member "volumes" of vm.json (node/platform/runtime/keeper/fs/volume_mounts.h).
 */
#include <jansson.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/id.h"
#include "proto/model/app/app_volumes.h"
#include "proto/model/builder.h"
#include "proto/model/key.h"

static json_t *project_directory(const char *dir, const Fly__V1__Workload *w)
{
    char digest[2 * FLY_WORKLOAD_SIZE + 1];

    fly_hex_encode(w->folder.data, w->folder.len, digest);
    return json_sprintf("%s/folders/%s", dir, digest);
}

static json_t *encode_volume(const char *dir, const Fly__V1__Workload *w, const Fly__V1__Volume *v)
{
    json_t *entry =
        json_pack("{s:o, s:s, s:b, s:b}", "source",
                  json_sprintf("%s/volumes/%s/%s/disk", dir, w->owner, v->name), "path", v->path,
                  "read_only", v->read_only, "shared", v->shared || v->concurrent);

    if (v->fill) {
        (void)json_object_set_new(entry, "fill", json_true());
    }
    if (v->n_linked_files > 0) {
        json_t *files = json_array();
        for (size_t i = 0; i < v->n_linked_files; i++) {
            (void)json_array_append_new(files, json_string(v->linked_files[i]));
        }
        (void)json_object_set_new(entry, "linked_files", files);
    }
    if (v->subpath[0] != '\0') {
        (void)json_object_set_new(entry, "subpath", json_string(v->subpath));
    }
    if (v->seed[0] != '\0') {
        (void)json_object_set_new(entry, "seed", json_string(v->seed));
        (void)json_object_set_new(entry, "project_directory", project_directory(dir, w));
    } else if (w->release != NULL) {
        (void)json_object_update_new(
            entry, json_pack("{s:s, s:b}", "covers",
                             app_volumes_has_pulled_image(w) ? "pulled" : "project", "borrowed",
                             v->shared));
    }
    return entry;
}

json_t *volumes_encode(const char *dir, const Fly__V1__Workload *w)
{
    json_t *list = json_array();

    for (size_t i = 0; i < w->n_volumes; i++) {
        (void)json_array_append_new(list, encode_volume(dir, w, w->volumes[i]));
    }
    for (size_t i = 0; i < w->n_files; i++) {
        const Fly__V1__FileMount *f = w->files[i];
        (void)json_array_append_new(list, json_pack("{s:o, s:s, s:s, s:b, s:b, s:i, s:i, s:i}",
                                                    "source", project_directory(dir, w), "subpath",
                                                    f->source, "path", f->path, "read_only", 1,
                                                    "project", 1, "mode", (int)f->mode, "uid",
                                                    (int)f->uid, "gid", (int)f->gid));
    }
    if (w->builder) {
        (void)json_array_append_new(
            list, json_pack("{s:o, s:s, s:b, s:b}", "source",
                            json_sprintf("%s/" BUILD_CACHES_DIRECTORY "/%s/disk", dir, w->owner),
                            "path", BUILDER_CACHE_PATH, "read_only", 0, "shared", 1));
    }
    return list;
}
