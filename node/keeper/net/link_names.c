#include "node/keeper/net/link_names.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"

static const char *name_at(const struct vm *vm, size_t i)
{
    return json_string_value(json_object_get(json_array_get(vm->links, i), "name"));
}

/* The first link with this name: further ports of one VM share its address. */
static size_t first_of(const struct vm *vm, const char *name)
{
    size_t i = 0;

    while (i < json_array_size(vm->links) && strcmp(name_at(vm, i), name) != 0) {
        i++;
    }
    return i;
}

/* Programs listen on localhost or on $HOSTNAME, and the keeper dials 127.0.0.1. */
void link_hosts(const struct vm *vm, char out[static LINK_HOSTS_SIZE])
{
    size_t count = json_array_size(vm->links);
    int size = snprintf(out, LINK_HOSTS_SIZE, "127.0.0.1 localhost\n::1 ip6-localhost\n");

    if (first_of(vm, vm->name) == count) {
        size += snprintf(out + size, LINK_HOSTS_SIZE - (size_t)size, "127.0.0.1 %s\n", vm->name);
    }
    for (size_t i = 0; i < count; i++) {
        if (first_of(vm, name_at(vm, i)) == i) {
            size += snprintf(out + size, LINK_HOSTS_SIZE - (size_t)size, "127.0.2.%zu %s\n", i + 1,
                             name_at(vm, i));
        }
    }
    FLY_CHECK(size < LINK_HOSTS_SIZE);
}

int link_find(const struct vm *vm, uint32_t address, uint16_t port)
{
    for (size_t i = 0; i < json_array_size(vm->links); i++) {
        const json_t *link = json_array_get(vm->links, i);
        if (LINK_NETWORK + first_of(vm, name_at(vm, i)) + 1 == address &&
            json_integer_value(json_object_get(link, "port")) == port) {
            return (int)i;
        }
    }
    return -1;
}
