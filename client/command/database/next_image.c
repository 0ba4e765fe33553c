#include "client/command/database/next_image.h"

#include <string.h>

#include "client/deploy/compose/stack.h"

int next_image_choose(const struct database *d, const char *to, const char *image,
                      const char **chosen)
{
    const char *live = database_image(d);
    char *replaced = deploy_allocate(VERSION_IMAGE_SIZE);

    if (to != NULL && (version_parse(to).count == 0 || to[strspn(to, "0123456789.")] != '\0')) {
        command_usage("--to needs a version, such as 18 or 11.8");
    }
    if (image != NULL) {
        database_check_image(image);
    }
    if (image != NULL && !version_same_repository(image, live)) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "%s runs %s, and %s is another variant, which may be unable to read "
                             "its data: give a tag of the same image",
                             d->app.name, live, image);
    }
    if (image == NULL && to != NULL && !version_replace(live, to, replaced)) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "the tag of %s has no version: name the new image with --image", live);
    }
    *chosen = image != NULL ? image : to != NULL ? replaced : live;
    return EXIT_DONE;
}

struct version next_image_version(const struct database *d, const struct program *server)
{
    const Fly__V1__Variable *stated = variables_get(&server->variables, d->kind->version_variable);
    const struct version version = version_parse(stated != NULL ? stated->value : NULL);

    return version.count > 0 || server->workload.image == NULL
               ? version
               : version_of_image(server->workload.image->name);
}

const char *next_image_text(struct version version)
{
    const char *text = version.count > 0 ? stack_format("%u", version.parts[0]) : "unknown";

    for (unsigned i = 1; i < version.count; i++) {
        text = stack_format("%s.%u", text, version.parts[i]);
    }
    return text;
}
