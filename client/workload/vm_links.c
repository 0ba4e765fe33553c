#include "client/workload/vm_links.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/command.h"
#include "proto/base/id.h"

enum { PORT_DIGITS = 5, PORT_MAX = 65535 };

void vm_links_take(struct vm_links *links, const char *value)
{
    size_t size = strcspn(value, ":");
    const char *port = value + size + (value[size] == ':');
    size_t digits = strspn(port, "0123456789");
    unsigned long number = digits <= PORT_DIGITS ? strtoul(port, NULL, 10) : 0;

    if (links->count == WORKLOAD_LINKS_MAX) {
        command_usage("--link: a VM can have at most %d links", WORKLOAD_LINKS_MAX);
    }
    char *name = links->names[links->count];
    if (size < FLY_NAME_SIZE) {
        memcpy(name, value, size);
    }
    if (!fly_name_ok(name) || port[digits] != '\0' || (number == 0 && value[size] == ':') ||
        number > PORT_MAX) {
        command_usage("--link: invalid link '%.80s': expected the name of an app or VM, such as db "
                      "or db:5432",
                      value);
    }
    Fly__V1__Link *link = &links->links[links->count];
    fly__v1__link__init(link);
    link->name = name;
    link->port = (uint32_t)number;
    links->list[links->count++] = link;
}

const char *vm_link_text(const Fly__V1__Link *link, char out[static VM_LINK_TEXT_SIZE])
{
    if (link->port == 0) {
        return link->name;
    }
    (void)snprintf(out, VM_LINK_TEXT_SIZE, "%s:%u", link->name, link->port);
    return out;
}

void vm_links_put_options(const struct vm_links *links)
{
    char text[VM_LINK_TEXT_SIZE];

    for (size_t i = 0; i < links->count; i++) {
        (void)fprintf(stderr, " --link %s", vm_link_text(&links->links[i], text));
    }
}
