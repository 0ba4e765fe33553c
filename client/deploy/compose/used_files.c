#include "client/deploy/compose/used_files.h"

#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/deploy/compose/local_path.h"
#include "client/deploy/compose/mount_list.h"
#include "client/deploy/compose/values.h"
#include "client/lib/app_source.h"
#include "client/source/files/context.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

struct collection {
    const struct stack *stack;
    const char *prefix; /* of the project's directory in the source */
    bool is_upload;
    json_t *files;
    size_t bytes;      /* at most the size of their JSON */
    const char *cause; /* why the files cannot be kept; NULL: they can */
    /* The file or directory that is being added. */
    const char *shown;
    const char *top; /* its path in the source */
    bool secret;
};

static bool give_up(struct collection *c, const char *why)
{
    c->cause = c->cause != NULL ? c->cause : stack_format("%.200s %s", c->shown, why);
    return false;
}

static bool exceed_limit(struct collection *c)
{
    return give_up(
        c, stack_format("makes the project larger than %d KiB", APP_SOURCE_BYTES_MAX >> 10));
}

/* False: the path cannot be kept. */
static bool begin(struct collection *c, const char *written)
{
    c->shown = written;
    c->top = value_clean_path(stack_format("./%s/%s", c->prefix, written));
    if (written[0] == '/' || written[0] == '~' || mount_path_below(c->top, ".") == NULL) {
        return give_up(c, "is not a relative path inside the project");
    }
    return c->cause == NULL;
}

/* Takes `entry` over. */
static bool add_entry(struct collection *c, const char *path, json_t *entry, size_t size)
{
    c->bytes += strlen(path) + size;
    if (json_object_set_new(c->files, path, entry) != 0 || !app_source_path_ok(path)) {
        return give_up(c, "has a file whose name is too long, or is not UTF-8 text");
    }
    return c->bytes <= APP_SOURCE_BYTES_MAX || exceed_limit(c);
}

/* NULL: the file cannot be read. */
static json_t *read_entry(const char *path, size_t size)
{
    size_t loaded = 0;
    char *bytes = fly_file_load(AT_FDCWD, path, FILE_FOLLOW, size, &loaded);
    json_t *entry = NULL;

    if (bytes != NULL && loaded == size) {
        json_t *text = memchr(bytes, '\0', size) == NULL ? json_stringn(bytes, size) : NULL;
        const size_t room = sodium_base64_ENCODED_LEN(size, sodium_base64_VARIANT_ORIGINAL);
        entry =
            text != NULL
                ? json_pack("{s:o}", "text", text)
                : json_pack("{s:s}", "base64",
                            sodium_bin2base64(deploy_allocate(room), room, (const uint8_t *)bytes,
                                              size, sodium_base64_VARIANT_ORIGINAL));
    }
    free(bytes);
    return entry;
}

static bool add_file(struct collection *c, const char *path, const FTSENT *found)
{
    const struct stat *info = found->fts_statp;

    if (json_object_get(c->files, path) == NULL) {
        if (info->st_size > APP_SOURCE_BYTES_MAX) {
            return exceed_limit(c);
        }
        json_t *content = read_entry(found->fts_accpath, (size_t)info->st_size);
        if (content == NULL) {
            return give_up(c, "cannot be read");
        }
        if (!add_entry(c, path, content, (size_t)info->st_size)) {
            return false;
        }
    }
    json_t *entry = json_object_get(c->files, path);
    (void)json_object_set_new(entry, "executable",
                              (info->st_mode & S_IXUSR) != 0 ? json_true() : NULL);
    (void)json_object_set_new(entry, "secret", c->secret ? json_true() : NULL);
    if (found->fts_level == 0 && c->stack->root == NULL && (info->st_mode & S_IROTH) == 0) {
        (void)json_object_set_new(entry, "private",
                                  json_pack("[I,I,I]", (json_int_t)(info->st_mode & ACCESSPERMS),
                                            (json_int_t)info->st_uid, (json_int_t)info->st_gid));
    }
    return true;
}

static enum fly_status visit(void *user, const FTSENT *found, const char *below)
{
    struct collection *c = user;
    const char *path = value_clean_path(stack_format("%s/%s", c->top, below));
    bool kept = true;

    if (found->fts_info == FTS_F) {
        kept = add_file(c, path, found);
    } else if (found->fts_info == FTS_D && strcmp(path, ".") != 0) {
        kept = add_entry(c, path, json_pack("{s:b}", "directory", true), 0);
    } else if (found->fts_info != FTS_D && found->fts_info != FTS_DP) {
        kept = give_up(c, "has a symlink, or a file that is special or unreadable");
    }
    return kept ? FLY_OK : FLY_CANCELLED;
}

static void add_context(struct collection *c, const char *written, const struct context *context)
{
    if (begin(c, written) && context_walk(context, visit, c, NULL) != FLY_OK) {
        (void)give_up(c, "cannot be read");
    }
}

/* A path that does not exist is equally missing in a redeploy. */
static void add_path(struct collection *c, const char *written)
{
    const struct context context = {.root = local_path_find(c->stack, written).real};

    if (context.root != NULL) {
        add_context(c, written, &context);
    }
}

/* --- what a project uses --- */

static json_t *used_variables(const struct collection *c, const char *path, const json_t *text)
{
    json_t *others = json_copy(c->stack->project.texts);

    (void)json_object_del(others, path);
    json_t *used = app_source_used_variables(json_string_value(text), others);
    json_decref(others);
    return used;
}

/* `variable_files` comes last, because a service may mount such a file whole. */
static void add_read_files(struct collection *c, bool variable_files)
{
    const char *path = NULL;
    json_t *text = NULL;

    json_object_foreach(c->stack->project.texts, path, text)
    {
        if ((json_object_get(c->stack->project.variable_files, path) != NULL) != variable_files ||
            !begin(c, path) || json_object_get(c->files, c->top) != NULL) {
            continue;
        }
        if (mount_path_below(value_clean_path(path), ".") == NULL) {
            (void)give_up(c, "is outside the directory of the first Compose file");
        } else if (!json_is_string(text)) {
            (void)give_up(c, "is too large, or is not UTF-8 text");
        } else {
            json_t *kept =
                variable_files && !c->is_upload ? used_variables(c, path, text) : json_incref(text);
            const size_t size = json_string_length(kept);
            (void)add_entry(c, c->top, json_pack("{s:o}", "text", kept), size);
        }
    }
}

/* Data that only filled a new volume is left out, and a redeploy then leaves that volume alone. */
static void add_mounts(struct collection *c, const struct stack_service *service)
{
    for (size_t i = 0; i < json_array_size(service->mounts); i++) {
        const json_t *mount = json_array_get(service->mounts, i);
        if (json_is_true(json_object_get(mount, "absolute"))) {
            c->shown = value_member(mount, "target");
            (void)give_up(c, "is mounted from an absolute path inside the project");
        }
    }
    for (size_t i = 0; i < service->source_count; i++) {
        const struct stack_source *source = &service->sources[i];
        const bool is_kept = source->is_mount && source->follows;
        const struct context files = {
            .root = is_kept ? local_path_find(c->stack, source->shown).real : NULL,
            .withheld = source->part.withheld};
        if (files.root != NULL) {
            add_context(c, source->shown, &files);
        }
    }
}

static void add_definitions(struct collection *c, const struct stack_service *service,
                            const char *section)
{
    const json_t *entries = stack_get(SERVICE_KEY(service, section));

    c->secret = strcmp(section, "secrets") == 0;
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const char *name = value_member(json_array_get(entries, i), "source");
        const char *file = value_text(stack_get(STACK_KEY(c->stack, section, name, "file")));
        if (file[0] != '\0') {
            add_path(c, file);
        }
    }
    c->secret = false;
}

static void add_build(struct collection *c, const json_t *build)
{
    static const char *const without[] = {".git", NULL};
    static const char *const ignore_files[] = {".containerignore", ".dockerignore",
                                               ".flylightignore"};
    const char *written = value_member(build, "context");
    const char *name = value_member(build, "dockerfile");

    written = written[0] != '\0' ? written : ".";
    const char *file = local_path_of_dockerfile(c->stack, written, name);
    struct context context = {.root = local_path_find(c->stack, written).real,
                              .without = without,
                              .untrusted = c->stack->root != NULL};
    struct fly_error error = {0};
    if (context.root == NULL) { /* a URL, or a project that comes without its sources */
        return;
    }
    if (!c->is_upload) {
        c->shown = stack_format("the build context %s", written);
        (void)give_up(c, "is kept only from an upload");
        return;
    }
    context.dockerfile = local_path_find(c->stack, file).real;
    add_path(c, file); /* the context may exclude these */
    add_path(c, stack_format("%s.dockerignore", file));
    for (size_t i = 0; i < FLY_ARRAY_COUNT(ignore_files); i++) {
        add_path(c, stack_format("%s/%s", written, ignore_files[i]));
    }
    if (context_load(&context, &error) == FLY_OK) {
        add_context(c, written, &context);
    } else if (begin(c, written)) {
        (void)give_up(c, "has an invalid ignore file");
    }
    context_fini(&context);
}

json_t *used_files_collect(const struct stack *stack, const char *source, bool is_upload)
{
    char real[PATH_MAX];
    struct collection c = {
        .stack = stack,
        .prefix = realpath(source, real) != NULL ? mount_path_below(stack->directory, real) : NULL,
        .is_upload = is_upload,
        .files = json_object(),
        .shown = "the Compose file"};

    if (c.prefix == NULL) {
        c.prefix = "";
        (void)give_up(&c, "is outside the project");
    }
    add_read_files(&c, false);
    for (size_t i = 0; i < stack->count && c.cause == NULL; i++) {
        const struct stack_service *service = &stack->services[i];
        add_mounts(&c, service);
        add_definitions(&c, service, "configs");
        add_definitions(&c, service, "secrets");
        if (stack_get(SERVICE_KEY(service, "build")) != NULL) {
            add_build(&c, stack_get(SERVICE_KEY(service, "build")));
        }
    }
    add_read_files(&c, true);
    json_t *record = json_pack("{s:o,s:O*}", "files", c.files, "variables", stack->project.shell);
    if (json_dumpb(record, NULL, 0, JSON_COMPACT) > APP_SOURCE_BYTES_MAX) {
        (void)exceed_limit(&c);
    }
    if (c.cause == NULL) {
        return record;
    }
    json_decref(record);
    json_t *cause = json_string(c.cause); /* it may be cut inside a character */
    return json_pack("{s:o}", "cause",
                     cause != NULL ? cause : json_string("a file cannot be kept"));
}
