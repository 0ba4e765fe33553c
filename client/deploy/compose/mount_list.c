#include "client/deploy/compose/mount_list.h"

#include <string.h>

#include "client/deploy/compose/values.h"
#include "proto/base/check.h"
#include "proto/model/app/extra_server.h"
#include "proto/model/mounts.h"

const char *mount_path_below(const char *path, const char *directory)
{
    const size_t size = strlen(directory);
    const char *rest = NULL;

    if (strcmp(path, directory) == 0) {
        return "";
    }
    if (strcmp(directory, ".") == 0) {
        rest = path[0] != '/' && path[0] != '~' ? path : NULL;
    } else if (strncmp(path, directory, size) == 0 && path[size] == '/') {
        rest = path + size + 1;
    }
    return rest == NULL || strcmp(rest, "..") == 0 || strncmp(rest, "../", 3) == 0 ? NULL : rest;
}

bool mount_list_has(const struct stack_service *service, const char *target)
{
    for (size_t i = 0; i < json_array_size(service->mounts); i++) {
        if (strcmp(value_member(json_array_get(service->mounts, i), "target"), target) == 0) {
            return true;
        }
    }
    return false;
}

static json_t *add(const struct stack_service *service, const char *kind, const char *source,
                   const char *target, bool read_only)
{
    json_t *mount = json_pack("{s:s,s:s,s:s,s:b}", "kind", kind, "source", source, "target", target,
                              "read_only", read_only);

    FLY_CHECK(json_array_append_new(service->mounts, mount) == 0);
    return mount;
}

static json_t *add_volume(const struct stack_service *service, const char *text, const char *target,
                          bool read_only)
{
    char name[VOLUME_NAME_SIZE];

    volume_name_from(text, name);
    return add(service, "volume", name, target, read_only);
}

/* The name stays the same from one deploy to the next. */
const char *mount_list_anonymous(const struct stack_service *service, const char *target)
{
    char name[VOLUME_NAME_SIZE];

    extra_server_volume_name(service->stack->app, service->name, target, name);
    return stack_format("%s", name);
}

static json_t *add_anonymous(const struct stack_service *service, const char *target,
                             bool read_only)
{
    return add(service, "volume", mount_list_anonymous(service, target), target, read_only);
}

/* An absolute path inside the project, as ${PWD} gives it, is the project's too. */
static json_t *add_bind(const struct stack_service *service, const char *written,
                        const char *target, bool read_only)
{
    const char *source = value_clean_path(written);
    const char *inside = mount_path_below(source, service->stack->directory);

    if (source[0] == '/' && inside == NULL) {
        return add(service, "host", source, target, read_only);
    }
    json_t *mount = add(service, "project", source[0] == '/' ? value_clean_path(inside) : source,
                        target, read_only);
    (void)json_object_set_new(mount, "absolute", source[0] == '/' ? json_true() : NULL);
    return mount;
}

/* The local driver's options can make a volume a bind mount or a tmpfs. */
static void add_with_options(const struct stack_service *service, struct stack_key key,
                             const json_t *entry, const char *target)
{
    const json_t *options = stack_get(key);
    const char *device = value_member(options, "device");
    const char *flags = value_member(options, "o");
    const bool read_only = value_is_true(json_object_get(entry, "read_only"));

    if (strstr(flags, "bind") != NULL && device[0] != '\0') {
        const char *subpath = value_member(json_object_get(entry, "volume"), "subpath");
        (void)add_bind(service, stack_format("%s/%s", device, subpath), target,
                       read_only || value_is_one_of(flags, "bind,ro ro,bind"));
        stack_note(key, "the volume is a bind mount, and is not filled from the image");
    } else {
        stack_refuse(key, "only the options of a bind mount are supported: mount the file system "
                          "on a host, and use its path");
    }
}

/* Files often take the options from variables that are empty by default. */
static bool has_options(json_t *options)
{
    const char *name = NULL;
    json_t *value = NULL;
    bool has = false;

    json_object_foreach(options, name, value)
    {
        has = has || value_text(value)[0] != '\0';
    }
    return has;
}

/* The app's name has a hyphen for each underscore of the project's. A volume that was imported
 * under Docker's name still counts, because an empty one would hide its data. */
static const char *name_of_volume(const struct stack *stack, const char *key)
{
    const char *own = stack_resource_name(stack, "volumes", key);
    const char *project = value_text(stack_get(STACK_KEY(stack, "name")));
    const char *dockers = stack_format("%s_%s", project, key);
    char *hyphenated = stack_format("%s", dockers);

    for (size_t i = 0; project[i] != '\0'; i++) {
        hyphenated[i] = (char)(project[i] == '_' ? '-' : project[i]);
    }
    return strcmp(hyphenated, own) == 0 && json_object_get(stack->volumes, own) == NULL &&
                   json_object_get(stack->volumes, dockers) != NULL
               ? dockers
               : own;
}

static void add_named(const struct stack_service *service, const json_t *entry, const char *target)
{
    const struct stack *stack = service->stack;
    const char *key = value_member(entry, "source");
    const json_t *settings = json_object_get(entry, "volume");
    const char *subpath = value_clean_path(value_member(settings, "subpath"));
    const bool read_only = value_is_true(json_object_get(entry, "read_only"));

    if (has_options(stack_get(STACK_KEY(stack, "volumes", key, "driver_opts")))) {
        add_with_options(service, STACK_KEY(stack, "volumes", key, "driver_opts"), entry, target);
        return;
    }
    json_t *mount = key[0] == '\0'
                        ? add_anonymous(service, target, read_only)
                        : add_volume(service, name_of_volume(stack, key), target, read_only);
    (void)json_object_update_new(
        mount,
        json_pack("{s:s,s:b,s:b}", "subpath", strcmp(subpath, ".") != 0 ? subpath : "", "nocopy",
                  value_is_true(json_object_get(settings, "nocopy")), "external",
                  stack->originals == NULL &&
                      value_is_true(stack_get(STACK_KEY(stack, "volumes", key, "external")))));
}

static void add_tmpfs(const struct stack_service *service, const json_t *entry, const char *target)
{
    const json_t *settings = json_object_get(entry, "tmpfs");
    const char *size = value_member(settings, "size");
    const char *options = value_is_true(json_object_get(entry, "read_only")) ? "ro" : "rw";
    uint32_t mode = 0;

    if (size[0] != '\0') {
        options = stack_format("%s,size=%s", options, size);
    }
    if (value_mode(json_object_get(settings, "mode"), &mode)) {
        options = stack_format("%s,mode=%o", options, mode);
    }
    (void)add(service, "tmpfs", options, target, false);
}

static void add_entry(const struct stack_service *service, const json_t *entry)
{
    const char *type = value_member(entry, "type");
    const char *target = value_clean_path(stack_format("/%s", value_member(entry, "target")));

    if (mount_list_has(service, target)) {
        stack_refuse(SERVICE_KEY(service, "volumes"), "two mounts have the target %.200s", target);
    } else if (strcmp(type, "volume") == 0) {
        add_named(service, entry, target);
    } else if (strcmp(type, "tmpfs") == 0) {
        add_tmpfs(service, entry, target);
    } else if (strcmp(type, "bind") == 0) {
        const char *creates = value_member(json_object_get(entry, "bind"), "create_host_path");
        json_t *mount = add_bind(service, value_member(entry, "source"), target,
                                 value_is_true(json_object_get(entry, "read_only")));
        (void)json_object_set_new(mount, "required", json_boolean(strcmp(creates, "false") == 0));
    } else {
        stack_refuse(SERVICE_KEY(service, "volumes"),
                     "the type '%.32s' is not supported: use volume, bind or tmpfs", type);
    }
}

static void add_own(const struct stack_service *service)
{
    const json_t *entries = json_object_get(service->config, "volumes");
    size_t count = 0;
    char **tmpfs = value_texts(json_object_get(service->config, "tmpfs"), &count);

    for (size_t i = 0; i < json_array_size(entries); i++) {
        add_entry(service, json_array_get(entries, i));
    }
    for (size_t i = 0; i < count; i++) {
        const size_t size = strcspn(tmpfs[i], ":");
        const char *target = value_clean_path(stack_format("%.*s", (int)size, tmpfs[i]));
        if (mount_list_has(service, target)) {
            stack_refuse(SERVICE_KEY(service, "tmpfs"), "two mounts have the target %.200s",
                         target);
        } else {
            (void)add(service, "tmpfs", tmpfs[i] + size + (tmpfs[i][size] == ':'), target, false);
        }
    }
}

/* "SERVICE" or "SERVICE:ro". NULL: it names no service of the project. */
static const struct stack_service *lender_of(const struct stack *stack, const char *text)
{
    return stack_find(stack, stack_format("%.*s", (int)strcspn(text, ":"), text));
}

static void add_borrowed(const struct stack_service *service, const char *text)
{
    const struct stack_service *lender = lender_of(service->stack, text);

    if (lender == NULL) {
        stack_refuse(SERVICE_KEY(service, "volumes_from"),
                     "'%.80s' is not a service of the project", text);
        return;
    }
    for (size_t i = 0; i < json_array_size(lender->mounts); i++) {
        json_t *mount = json_deep_copy(json_array_get(lender->mounts, i));
        if (strcmp(text + strcspn(text, ":"), ":ro") == 0) {
            (void)json_object_set_new(mount, "read_only", json_true());
        }
        if (strcmp(value_member(mount, "kind"), "tmpfs") != 0 &&
            !mount_list_has(service, value_member(mount, "target"))) {
            FLY_CHECK(json_array_append(service->mounts, mount) == 0);
        }
        json_decref(mount);
    }
}

/* From version 18 on, PostgreSQL's images declare the parent of the directory at which `flyrpc
 * databases add` mounts the data. A volume for that parent would stay empty. Other projects may
 * store more there, and a volume that exists stays mounted. */
static bool is_unused_parent(const struct stack_service *service, const char *target)
{
    const json_t *environment = stack_get(SERVICE_KEY(service, "environment"));
    const char *data = json_string_value(json_object_get(environment, "PGDATA"));
    const bool is_added = stack_get(STACK_KEY(service->stack, "services", "postgres", "x-flylight",
                                              "link_ports")) != NULL;

    return is_added && data != NULL && mount_path_below(data, target) != NULL &&
           mount_list_has(service, data) &&
           json_object_get(environment, "POSTGRES_INITDB_WALDIR") == NULL &&
           json_object_get(service->stack->volumes, mount_list_anonymous(service, target)) == NULL;
}

static void add_image_volumes(const struct stack_service *service)
{
    const json_t *config = service->image != NULL ? service->image->config : NULL;
    const char *path = NULL;
    json_t *nothing = NULL;

    json_object_foreach(json_object_get(json_object_get(config, "config"), "Volumes"), path,
                        nothing)
    {
        const char *target = value_clean_path(stack_format("/%s", path));
        if (!mount_list_has(service, target) && !is_unused_parent(service, target)) {
            (void)add_anonymous(service, target, false);
        }
    }
}

/* Does nothing while a service of volumes_from has no list yet, unless `anyway` is set. */
static void list_service(struct stack_service *service, bool anyway)
{
    size_t count = 0;
    char **lenders = value_texts(json_object_get(service->config, "volumes_from"), &count);

    for (size_t i = 0; i < count && !anyway; i++) {
        const struct stack_service *lender = lender_of(service->stack, lenders[i]);
        if (lender != NULL && lender->mounts == NULL) {
            return;
        }
    }
    service->mounts = json_array();
    add_own(service);
    for (size_t i = 0; i < count; i++) {
        add_borrowed(service, lenders[i]);
    }
    add_image_volumes(service);
}

void mount_list_all(const struct stack *stack)
{
    static json_t *earlier; /* workloads borrow their texts */

    earlier = earlier != NULL ? earlier : json_array();
    for (size_t i = 0; i < stack->count; i++) {
        (void)json_array_append_new(earlier, stack->services[i].mounts);
        stack->services[i].mounts = NULL;
    }
    for (size_t round = 1; round <= stack->count; round++) {
        for (size_t i = 0; i < stack->count; i++) {
            if (stack->services[i].mounts == NULL) {
                list_service(&stack->services[i], round == stack->count);
            }
        }
    }
}
