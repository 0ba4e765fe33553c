/*
 * translate_mounts - a service's volumes, project files, secrets and configs.
 *
 * A path of the project that some service may write to lives in a volume, which the project's files
 * seed. Every mount of that path, or of a path below it, uses the volume. Other paths are mounted
 * read-only from the release.
 */
#include <string.h>
#include <unistd.h>

#include "client/deploy/compose/attributes.h"
#include "client/deploy/compose/local_path.h"
#include "client/deploy/compose/mount_list.h"
#include "client/deploy/compose/translate_parts.h"
#include "client/deploy/compose/values.h"
#include "proto/base/check.h"
#include "proto/model/mounts.h"

enum {
    SECRET_MODE = 0444,
    SECRET_PROGRAM_MODE = 0555,
    SECRET_FILES_MAX = 64, /* a service gets no more mounts than this from directories */
    SECRET_DIRECTORY_BYTES_MAX = 1 << 20,
    ID_MAX = 65535,
    NAME_HASH_SIZE = 13 /* with its hyphen */,
    HYPHENS_MAX = 10
};

/* --- messages --- */

static Fly__V1__Volume *add_volume(const struct stack_service *service, const char *name,
                                   const char *target, bool read_only)
{
    Fly__V1__Workload *w = stack_workload(service);
    Fly__V1__Volume *volume = deploy_allocate(sizeof *volume);

    fly__v1__volume__init(volume);
    volume->name = stack_format("%s", name);
    volume->path = stack_format("%s", target);
    volume->read_only = read_only;
    volume->concurrent = volume->thin = true;
    if (w->n_volumes <= WORKLOAD_VOLUMES_MAX) { /* one too many, which the check refuses */
        w->volumes[w->n_volumes++] = volume;
    }
    return volume;
}

static Fly__V1__FileMount *add_file(const struct stack_service *service, const char *source,
                                    const char *target)
{
    Fly__V1__Workload *w = stack_workload(service);
    Fly__V1__FileMount *file = deploy_allocate(sizeof *file);

    fly__v1__file_mount__init(file);
    file->source = stack_format("%s", source);
    file->path = stack_format("%s", target);
    if (w->n_files <= MOUNTS_FILES_MAX) {
        w->files[w->n_files++] = file;
    }
    return file;
}

static char *name_from(const char *text)
{
    char *name = deploy_allocate(VOLUME_NAME_SIZE);

    volume_name_from(text, name);
    return name;
}

static void add_source(struct stack_service *service, struct stack_source source)
{
    for (size_t i = 0; i < service->source_count; i++) {
        if (strcmp(service->sources[i].part.name, source.part.name) == 0) {
            return;
        }
    }
    if (service->source_count < WORKLOAD_VOLUMES_MAX + MOUNTS_FILES_MAX) {
        service->sources[service->source_count++] = source;
    }
}

/* --- paths of the project --- */

static const char *shown_path(const char *path)
{
    return path[0] == '~' || strcmp(path, ".") == 0 || mount_path_below(path, ".") == NULL
               ? path
               : stack_format("./%s", path);
}

/* A file and a directory are laid out differently in a volume, so their volumes differ. */
static const char *volume_of(const struct stack *stack, const char *path, bool is_file)
{
    return name_from(stack_format("%s_%s/%s", stack->app, is_file ? "file" : "dir", path));
}

static bool volume_exists(const struct stack *stack, const char *path, bool is_file)
{
    return json_object_get(stack->volumes, volume_of(stack, path, is_file)) != NULL;
}

static bool is_written(const struct stack *stack, const char *path)
{
    for (size_t i = 0; i < stack->count; i++) {
        for (size_t k = 0; k < json_array_size(stack->services[i].mounts); k++) {
            const json_t *mount = json_array_get(stack->services[i].mounts, k);
            if (strcmp(value_member(mount, "kind"), "project") == 0 &&
                strcmp(value_member(mount, "source"), path) == 0 &&
                !json_is_true(json_object_get(mount, "read_only"))) {
                return true;
            }
        }
    }
    return false;
}

/* NULL: the path is ".", "~" or "..". */
static const char *parent_of(const char *path)
{
    const char *parent = value_clean_path(stack_format("%s/..", path));

    return mount_path_below(path, parent) != NULL && strcmp(path, ".") != 0 ? parent : NULL;
}

/* The path whose volume stores `path`; NULL: none does. An existing volume comes first, so that
 * data stays in view when mounts above or below it are added or removed. */
static const char *find_root(const struct stack *stack, const char *path)
{
    const char *root = NULL;

    for (const char *at = path; at != NULL; at = parent_of(at)) {
        if (volume_exists(stack, at, false) || (at == path && volume_exists(stack, at, true))) {
            return at;
        }
        root = is_written(stack, at) ? at : root;
    }
    return root;
}

static void mount_from_volume(struct stack_service *service, const char *path, const char *root,
                              const char *target, bool read_only)
{
    const struct stack *stack = service->stack;
    const struct local_path local = local_path_find(stack, root);
    const bool is_file =
        local.real != NULL ? !local.is_directory : volume_exists(stack, root, true);
    const char *name = volume_of(stack, root, is_file);
    Fly__V1__Volume *volume = add_volume(service, name, target, read_only);

    volume->seed = volume->name;
    volume->subpath = stack_format("%s", is_file ? "file" : mount_path_below(path, root));
    add_source(service, (struct stack_source){
                            .part = {.name = name,
                                     .path = local.real,
                                     .inner = is_file && local.real != NULL ? "file" : NULL},
                            .origin = stack_origin(SERVICE_KEY(service, "volumes")),
                            .shown = shown_path(root),
                            .volume = name,
                            .is_file = is_file,
                            .is_deleted = local.real == NULL && local.problem == 0 &&
                                          root[0] != '~' && mount_path_below(root, ".") != NULL,
                            .is_mount = true});
}

static bool is_mounted(const Fly__V1__Workload *w, const char *target)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (strcmp(w->volumes[i]->path, target) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < w->n_files; i++) {
        if (strcmp(w->files[i]->path, target) == 0) {
            return true;
        }
    }
    return false;
}

/* The path below `directory` that has this volume; NULL: none was found. A volume's name has its
 * path with hyphens for slashes, unless the path is long, and a hash that confirms a guess. */
static const char *path_of(const struct stack *stack, const char *name, const char *directory,
                           bool is_file)
{
    const char *base = strcmp(directory, ".") == 0 ? "" : stack_format("%s/", directory);
    const char *prefix = volume_of(stack, base, is_file);
    const size_t size = strlen(prefix) - NAME_HASH_SIZE;
    char *hyphens[HYPHENS_MAX];
    size_t count = 0;

    if (strlen(name) <= strlen(prefix) || strncmp(name, prefix, size) != 0) {
        return NULL;
    }
    char *path = stack_format("%s%.*s", base, (int)(strlen(name) - strlen(prefix)), name + size);
    for (char *at = path + strlen(base); *at != '\0' && count < HYPHENS_MAX; at++) {
        hyphens[count] = at;
        count += *at == '-';
    }
    for (unsigned slashes = 0; slashes < 1U << count; slashes++) {
        for (size_t i = 0; i < count; i++) {
            *hyphens[i] = (slashes >> i & 1) != 0 ? '/' : '-';
        }
        if (strcmp(volume_of(stack, path, is_file), name) == 0) {
            return path;
        }
    }
    return NULL;
}

/* Mounts the volume of `root` if it is below the outer mount. If `unwanted` is its name, a note
 * mentions it instead. */
static void mount_below(struct stack_service *service, const json_t *outer, const char *root,
                        const char *unwanted)
{
    const char *below = mount_path_below(root, value_member(outer, "source"));

    if (below == NULL || below[0] == '\0') {
        return;
    }
    const char *target = stack_format("%s/%s", value_member(outer, "target"), below);
    if (is_mounted(stack_workload(service), target) || mount_list_has(service, target)) {
        return;
    }
    if (unwanted != NULL) {
        stack_note(
            SERVICE_KEY(service, "volumes"),
            "volume %s has earlier data of %.200s: to use it, give that path a mount of its own",
            unwanted, shown_path(root));
    } else {
        mount_from_volume(service, root, root, target,
                          json_is_true(json_object_get(outer, "read_only")));
    }
}

/* Mounts the volumes of paths whose own mounts were removed from the file. A volume that the app
 * has stopped using may be older than the files above it. */
static void mount_joined(struct stack_service *service, const json_t *outer)
{
    const char *directory = value_member(outer, "source");
    const char *name = NULL;
    json_t *in_use = NULL;

    json_object_foreach(service->stack->volumes, name, in_use)
    {
        const char *path = path_of(service->stack, name, directory, false);
        path = path != NULL ? path : path_of(service->stack, name, directory, true);
        if (path != NULL) {
            mount_below(service, outer, path, json_is_true(in_use) ? NULL : name);
        }
    }
}

/* A directory also shows the paths below it that have volumes of their own. */
static void mount_nested(struct stack_service *service, const json_t *outer)
{
    const struct stack *stack = service->stack;

    for (size_t i = 0; i < stack->count; i++) {
        for (size_t k = 0; k < json_array_size(stack->services[i].mounts); k++) {
            const json_t *mount = json_array_get(stack->services[i].mounts, k);
            const bool local = strcmp(value_member(mount, "kind"), "project") == 0;
            const char *root = local ? find_root(stack, value_member(mount, "source")) : NULL;
            if (root != NULL) {
                mount_below(service, outer, root, NULL);
            }
        }
    }
    mount_joined(service, outer);
}

static void mount_project(struct stack_service *service, const json_t *mount)
{
    const struct stack_key key = SERVICE_KEY(service, "volumes");
    const char *path = value_member(mount, "source");
    const char *target = value_member(mount, "target");
    const char *root = find_root(service->stack, path);
    const struct local_path local = local_path_find(service->stack, path);
    const bool stored = root != NULL && (volume_exists(service->stack, root, false) ||
                                         volume_exists(service->stack, root, true));

    if (local.real == NULL && !stored && local.problem != 0) {
        stack_miss(key, "%.200s cannot be uploaded: %s", shown_path(path), strerror(local.problem));
    } else if (local.real == NULL && !stored && json_is_true(json_object_get(mount, "required"))) {
        stack_miss(key, "%.200s does not exist", shown_path(path));
    } else if (local.real == NULL && !stored) {
        stack_note_folded(
            key, "created as empty directories", stack_format("%.200s", shown_path(path)),
            stack_format(
                "%.200s does not exist, so it starts as an empty directory; if the service "
                "expects a file, create it",
                shown_path(path)));
    }
    if (root != NULL) {
        mount_from_volume(service, path, root, target,
                          json_is_true(json_object_get(mount, "read_only")));
        return;
    }
    const char *name = name_from(stack_format("path/%s", path));
    attributes_keep_private(service, local.real, add_file(service, name, target));
    add_source(service, (struct stack_source){.part = {.name = name, .path = local.real},
                                              .origin = stack_origin(key),
                                              .shown = shown_path(path),
                                              .is_mount = true});
}

static void mount_volume(struct stack_service *service, const json_t *mount)
{
    const json_t *existing = service->stack->volumes;
    const char *name = value_member(mount, "source");
    Fly__V1__Volume *volume = add_volume(service, name, value_member(mount, "target"),
                                         json_is_true(json_object_get(mount, "read_only")));

    volume->subpath = value_member(mount, "subpath");
    volume->fill = !json_is_true(json_object_get(mount, "nocopy"));
    if (!json_is_true(json_object_get(mount, "external"))) {
        return;
    }
    service->process.external[service->process.external_count++] = volume->name;
    if (existing != NULL && json_object_get(existing, name) == NULL) {
        stack_miss(SERVICE_KEY(service, "volumes"),
                   "the external volume %s does not exist: create it with 'flyrpc volume import'",
                   name);
    }
}

/* --- secrets and configs --- */

/* Returns whether the content is a directory. */
static bool find_content(const struct stack *stack, const char *section, const char *key,
                         struct dir_part *part)
{
    const json_t *definition = stack_get(STACK_KEY(stack, section, key));
    const char *file = value_member(definition, "file");
    const char *variable = value_member(definition, "environment");

    if (file[0] != '\0') {
        const struct local_path local = local_path_find(stack, file);
        if (local.real == NULL) {
            stack_miss(STACK_KEY(stack, section, key, "file"), "%.200s %s", file,
                       local.problem != 0 ? "cannot be read" : "does not exist");
        }
        part->path = local.real;
        return local.is_directory;
    }
    const json_t *value = variable[0] != '\0' ? json_object_get(stack->project.variables, variable)
                                              : json_object_get(definition, "content");
    if (variable[0] != '\0' && value == NULL) {
        stack_miss(STACK_KEY(stack, section, key, "environment"),
                   "the environment variable %.80s is not set", variable);
    }
    part->content = value_text(value);
    return false;
}

/* Hosts decrypt only single files, so each file of the directory gets a mount. Unlike one mount,
 * these would not hide the image's files, which is why they must be in /run/secrets. */
static bool mount_each_file(struct stack_service *service, const struct stack_source *directory,
                            Fly__V1__FileMount whole)
{
    Fly__V1__Workload *w = stack_workload(service);
    json_t *files =
        mount_path_below(whole.path, "/run/secrets") != NULL && w->n_files <= SECRET_FILES_MAX
            ? local_path_list_files(directory->part.path, SECRET_FILES_MAX + 1 - w->n_files,
                                    SECRET_DIRECTORY_BYTES_MAX)
            : NULL;
    const bool listed = files != NULL;

    w->n_files -= listed; /* `whole` is the last mount */
    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *name = json_string_value(json_array_get(files, i));
        struct stack_source source = *directory;
        source.part.name = name_from(stack_format("%s/%s", directory->part.name, name));
        source.part.path = stack_format("%s/%s", directory->part.path, name);
        Fly__V1__FileMount *file =
            add_file(service, source.part.name, stack_format("%s/%s", whole.path, name));
        const uint32_t usual =
            access(source.part.path, X_OK) == 0 ? SECRET_PROGRAM_MODE : SECRET_MODE;
        file->mode = whole.mode != 0 ? whole.mode : usual;
        file->uid = whole.uid;
        file->gid = whole.gid;
        add_source(service, source);
    }
    json_decref(files);
    return listed;
}

static void mount_secret(struct stack_service *service, const char *section, const json_t *entry)
{
    const struct stack_key key = SERVICE_KEY(service, section);
    const char *source = value_member(entry, "source");
    const char *target = value_member(entry, "target");
    struct stack_source local = {.part.name = name_from(stack_format("%s/%s", section, source)),
                                 .origin = stack_origin(key),
                                 .shown = source};
    const bool is_directory = find_content(service->stack, section, source, &local.part);
    int64_t uid = 0;
    int64_t gid = 0;

    target = target[0] != '\0' ? target : source;
    const bool is_secret = strcmp(section, "secrets") == 0 && target[0] != '/';
    Fly__V1__FileMount *file =
        add_file(service, local.part.name,
                 value_clean_path(stack_format("%s/%s", is_secret ? "/run/secrets" : "", target)));
    file->mode = is_directory ? 0 : SECRET_MODE;
    if ((json_object_get(entry, "mode") != NULL &&
         !value_mode(json_object_get(entry, "mode"), &file->mode)) ||
        (value_member(entry, "uid")[0] != '\0' &&
         !value_integer(json_object_get(entry, "uid"), 0, ID_MAX, &uid)) ||
        (value_member(entry, "gid")[0] != '\0' &&
         !value_integer(json_object_get(entry, "gid"), 0, ID_MAX, &gid))) {
        stack_refuse(key, "%.80s needs an octal mode, and a uid and gid up to %d", source, ID_MAX);
    }
    file->uid = (uint32_t)uid;
    file->gid = (uint32_t)gid;
    local.is_secret = strcmp(section, "secrets") == 0 || local.part.path == NULL;
    if (local.is_secret && is_directory) {
        if (!mount_each_file(service, &local, *file)) {
            stack_refuse(
                key,
                "%.80s cannot be encrypted: a directory must be in /run/secrets, and have "
                "1 to %d regular files, %d MiB at most, and no links or empty directories; "
                "make each file a secret, or pack them into one archive",
                source, SECRET_FILES_MAX, SECRET_DIRECTORY_BYTES_MAX >> 20);
        }
    } else if (local.is_secret && file->mode == 0) { /* the keeper decrypts only what it copies */
        stack_refuse(key, "%.80s cannot be encrypted with the mode 0: give it a mode such as 0400",
                     source);
    } else {
        add_source(service, local);
    }
}

/* The workload has neither its image nor its files yet. */
static void check(const struct stack_service *service)
{
    static Fly__V1__Image any_image = FLY__V1__IMAGE__INIT;
    Fly__V1__Workload complete = *stack_workload(service);
    struct fly_error error = {0};

    complete.image = &any_image;
    complete.folder.len = DIR_DIGEST_SIZE;
    if (mounts_check(&complete, &error) != FLY_OK) {
        stack_refuse(SERVICE_KEY(service, "volumes"), "%s", error.text);
    }
}

void translate_mounts(struct stack_service *service)
{
    static const char *const sections[] = {"secrets", "configs"};
    Fly__V1__Workload *w = stack_workload(service);
    const json_t *entry = NULL;
    size_t i = 0;

    w->volumes = (Fly__V1__Volume **)deploy_allocate((WORKLOAD_VOLUMES_MAX + 1) * sizeof(void *));
    w->files = (Fly__V1__FileMount **)deploy_allocate((MOUNTS_FILES_MAX + 1) * sizeof(void *));
    service->sources =
        deploy_allocate((WORKLOAD_VOLUMES_MAX + MOUNTS_FILES_MAX) * sizeof *service->sources);
    service->source_count = 0;
    service->process.external =
        (char **)deploy_allocate(json_array_size(service->mounts) * sizeof(char *));
    service->process.external_count = 0;
    for (size_t k = 0; k < FLY_ARRAY_COUNT(sections); k++) {
        json_array_foreach(json_object_get(service->config, sections[k]), i, entry)
        {
            mount_secret(service, sections[k], entry);
        }
    }
    json_array_foreach(service->mounts, i, entry)
    {
        if (strcmp(value_member(entry, "kind"), "volume") == 0) {
            mount_volume(service, entry);
        } else if (strcmp(value_member(entry, "kind"), "project") == 0) {
            mount_project(service, entry);
            mount_nested(service, entry);
        }
    }
    check(service);
}
