#include "client/deploy/builder/local_files.h"

#include "client/source/runtime/recipe.h"

const char *const *local_files_list(const struct app *app, const char *folder)
{
    static const char *names[12];
    size_t count = 0;

    if (app->generated && app->language != APP_NO_LANGUAGE) {
        for (const char *const *name = recipe_without(app, folder); *name != NULL; name++) {
            names[count++] = *name;
        }
    } else {
        names[count++] = app->npm[0] != '\0' ? "node_modules" : ".npmrc";
    }
    if (app->pip[0] != '\0') {
        names[count++] = ".venv";
        names[count++] = "venv";
        names[count++] = "__pycache__";
        names[count++] = APP_PYTHON_PACKAGES;
    }
    names[count] = NULL;
    return names;
}
