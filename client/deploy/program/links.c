#include "client/deploy/program/links.h"

#include <string.h>

#include "client/apps/app_list.h"
#include "client/deploy/prepare/planned_links.h"
#include "client/lib/advice.h"

void deploy_links_warn(struct deploy *d)
{
    const struct vm_links *links = &d->plan.input.program.links;

    for (size_t i = 0; i < links->count && d->command->session.hello != NULL; i++) {
        const Fly__V1__Link *link = links->list[i];
        char text[VM_LINK_TEXT_SIZE];
        char owner[TOKEN_SUBJECT_SIZE];
        if (strcmp(link->name, d->plan.input.name) == 0) {
            continue;
        }
        const Fly__V1__AppNeighbor *live = deploy_links_find_live(&d->target, link->name);
        if (app_link_is_dangling(d->command, link->name, owner)) {
            command_say(d->command, "warning: no VM is named %s, so the link %s does not work yet",
                        link->name, vm_link_text(link, text));
        } else if (owner[0] != '\0' && live != NULL && !live->outbound &&
                   strcmp(owner, live->owner) != 0) {
            command_say(d->command,
                        "warning: the link %s was made to %s's %s, and does not lead to %s's: to "
                        "change that, deploy with %s, and then with %s",
                        vm_link_text(link, text), live->owner, link->name, owner,
                        ADVISE_SETTING("unlink", link->name), ADVISE_SETTING("link", NULL));
        } else if (owner[0] != '\0' && strcmp(owner, d->target.owner) != 0) {
            command_say(d->command,
                        "%s belongs to %s, so the link %s works only if %s has given it --open",
                        link->name, owner, vm_link_text(link, text), owner);
        }
    }
}
