#include "client/command/lab/row_address.h"

#include <string.h>

#include "client/cli/arguments.h"

unsigned row_address_port(const char *text)
{
    const uint32_t port = command_number(text, 5);

    return port <= UINT16_MAX ? port : 0;
}

bool row_address_read(const char *address, struct ssh_login *out)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:%";

    if (!ssh_destination_ok(address) || strchr(address, '/') != NULL) {
        return false;
    }
    ssh_login_of(address, out);
    const char *host = out->target;
    return host[0] != '\0' && host[0] != '-' && host[strspn(host, plain)] == '\0' &&
           (out->port[0] == '\0' || row_address_port(out->port) != 0);
}
