#include "client/cli/reread_token.h"

#include <string.h>

bool command_reread_token(struct command *command)
{
    struct settings now;
    struct fly_error error = {0};
    const bool is_new = settings_resolve(&command->flags, &now, &error) == FLY_OK &&
                        strcmp(now.context, command->settings.context) == 0 &&
                        strcmp(now.token, command->settings.token) != 0;

    if (is_new) {
        memcpy(command->settings.token, now.token, sizeof now.token);
        session_fini(&command->session);
    }
    explicit_bzero(&now, sizeof now);
    return is_new;
}
