#include "client/machines/remote.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/machines/inspect.h"
#include "client/machines/ports.h"
#include "proto/model/ports/firewall.h"

int machines_remote_main(int argc, char **argv)
{
    struct port_list ports = {.count = 0};
    char profile[FIREWALL_TEXT_SIZE];
    const char *step = argc >= 3 ? argv[1] : "";

    for (int i = 3; i < argc; i++) {
        step = port_list_parse(&ports, argv[i]) ? step : "";
    }
    if (strcmp(step, "inspect") == 0) {
        command_put_json(inspect_machine(argv[2]));
    } else if (strcmp(step, "profile") == 0 && firewall_profile(argv[2], profile)) {
        (void)fputs(profile, stdout); /* for deploy/debian/rules */
    } else if (strcmp(step, "listen") == 0) {
        port_list_listen(&ports, argv[2]);
    } else if (strcmp(step, "probe") == 0) {
        port_list_probe(&ports, argv[2], "");
        for (size_t i = 0; i < ports.count; i++) {
            (void)printf("%d", (int)ports.items[i].state);
        }
        (void)putchar('\n');
    } else {
        command_usage("'machines remote' is only for the use of 'machines add' and 'upgrade'");
    }
    return EXIT_DONE;
}
