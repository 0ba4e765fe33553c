#include "node/platform/runtime/keeper/private_net/link_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/keeper/private_net/service_names.h"
#include "proto/base/check.h"

void link_names_init(struct link_names *names, const struct vm *vm)
{
    *names = (struct link_names){.count = 0};
    for (size_t i = 0; i < json_array_size(vm->links); i++) {
        const json_t *name = json_object_get(json_array_get(vm->links, i), "name");
        const int index = link_names_add(names, json_string_value(name));
        FLY_CHECK(index >= 0);
        names->list[index].linked = true;
    }
}

void link_names_fini(struct link_names *names)
{
    for (int i = 0; i < names->count; i++) {
        free(names->list[i].text);
    }
    free(names->list);
    *names = (struct link_names){.count = 0};
}

int link_names_find(const struct link_names *names, const char *text)
{
    for (int i = 0; i < names->count; i++) {
        if (strcmp(names->list[i].text, text) == 0) {
            return i;
        }
    }
    return -1;
}

int link_names_add(struct link_names *names, const char *text)
{
    const int known = link_names_find(names, text);

    if (known >= 0 || names->count == LINK_NAMES_MAX) {
        return known;
    }
    struct link_name *list = reallocarray(names->list, (size_t)names->count + 1, sizeof *list);
    FLY_CHECK(list != NULL);
    names->list = list;
    list[names->count] = (struct link_name){.text = strdup(text)};
    FLY_CHECK(list[names->count].text != NULL);
    return names->count++;
}

int link_names_at(const struct link_names *names, uint32_t address)
{
    const uint32_t index = address - LINK_FIRST_ADDRESS;

    return index < (uint32_t)names->count ? (int)index : -1;
}

bool link_names_linked(const struct link_names *names, const char *app)
{
    const int index = link_names_find(names, app);

    return index >= 0 && names->list[index].linked;
}

/* Returns what follows the label; NULL: there is none. */
static const char *take_label(const char *text, char out[static LINK_LABEL_SIZE])
{
    const size_t size = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-_");

    if (size == 0 || size >= LINK_LABEL_SIZE) {
        return NULL;
    }
    memcpy(out, text, size);
    out[size] = '\0';
    return text + size;
}

bool link_target_parse(const char *text, struct link_target *out)
{
    static const char infix[] = ".process.";
    const char *rest = take_label(text, out->app);

    out->process[0] = '\0';
    if (rest != NULL && strncmp(rest, infix, sizeof infix - 1) == 0) {
        memcpy(out->process, out->app, sizeof out->process);
        rest = take_label(rest + sizeof infix - 1, out->app);
    }
    return rest != NULL && *rest == '\0';
}

bool link_name_is_hostname(const struct vm *vm)
{
    const json_t *hostname = json_object_get(json_object_get(vm->json, "container"), "hostname");

    return service_of(vm) == NULL || !json_is_string(hostname) ||
           strcmp(json_string_value(hostname), vm->name) == 0;
}

/* Programs listen on localhost or on $HOSTNAME, and the keeper dials both. */
char *link_hosts(const struct vm *vm)
{
    struct link_names names;
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);

    FLY_CHECK(file != NULL);
    link_names_init(&names, vm);
    (void)fputs("127.0.0.1 localhost\n::1 ip6-localhost\n", file);
    if (link_names_find(&names, vm->name) < 0 && link_name_is_hostname(vm)) {
        (void)fprintf(file, "%s %s\n", vm_own_address(vm), vm->name);
    }
    for (int i = 0; i < names.count && vm->address == 0; i++) {
        const uint32_t address = LINK_FIRST_ADDRESS + (uint32_t)i;
        (void)fprintf(file, "127.0.%u.%u %s\n", address >> 8 & 0xff, address & 0xff,
                      names.list[i].text);
    }
    link_names_fini(&names);
    FLY_CHECK(fclose(file) == 0);
    return text;
}
