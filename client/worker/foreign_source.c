#include "client/worker/foreign_source.h"

#include <string.h>
#include <unistd.h>

#include "client/cli/command.h"
#include "client/source/detect/app.h"
#include "client/source/image/image.h"

static void check_dockerfile(const struct app *app, const char *directory)
{
    if (app_has_dockerfile(app) && app_leaves(directory, app->build)) {
        command_usage("the Dockerfile %.200s is outside the repository", app->build);
    }
}

void foreign_source_check_isolated(const struct app *app, const char *directory)
{
    check_dockerfile(app, directory);
    if (app->kind == APP_IMAGE &&
        (strchr("./-", app->image[0]) != NULL || access(app->image, F_OK) == 0)) {
        command_usage("'%.200s' is not a registry image", app->image);
    }
}

static void check_image(const char *image)
{
    if (image != NULL && image_is_file(image)) {
        command_usage("a repository can name only registry images, and '%.200s' is a path", image);
    }
}

void foreign_source_check_clone(const struct app *app, const char *clone)
{
    const char *name = NULL;
    const json_t *process = NULL;

    check_dockerfile(app, clone);
    check_image(app->kind == APP_IMAGE ? app->image : NULL);
    json_object_foreach(app->processes, name, process)
    {
        check_image(json_string_value(json_object_get(process, "image")));
    }
}
