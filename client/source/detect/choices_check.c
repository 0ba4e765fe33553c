/* choices_check - finds the slips in a flylight.toml of which a deploy reads only the choices. */
#include "client/source/detect/app_parts.h"
#include "client/source/detect/choices.h"

enum fly_status app_choices_check_others(const char *folder, const char *remedy,
                                         struct fly_error *error)
{
    static struct app app;
    struct fly_error ignored = {0};
    struct app_file file = {.app = &app, .error = &ignored};
    enum fly_status status = FLY_OK;

    if (app_file_read_toml(&file, folder, CHOICES_FILE) != FLY_OK) {
        return FLY_OK;
    }
    const unsigned line = toml_line(&file.toml, file.toml.root, "private");
    const bool is_private = line != 0 && !json_is_false(json_object_get(file.toml.root, "private"));
    app_init(&app);
    /* A reader that fails leaves the later keys unread, and they would pass for unknown ones. */
    const bool is_read = fly_toml_read(&file) == FLY_OK;
    file.error = error;
    if (is_private) {
        status = app_file_refuse(&file, line, "private has no effect here: %s", remedy);
    } else if (!is_read || app.slip.status != FLY_OK) {
        *error = is_read ? app.slip : ignored;
        status = error->status;
    }
    app_fini(&app);
    toml_fini(&file.toml);
    return status;
}
