#include "client/lib/output/unknown_users.h"

#include <string.h>

#include "client/lib/output/shape.h"

json_t *unknown_users_among(const Fly__V1__AppStatus *status, char *const *users, size_t count)
{
    json_t *names = json_array();

    for (size_t i = 0; i < status->n_unknown_collaborators; i++) {
        for (size_t k = 0; k < count; k++) {
            if (strcmp(status->unknown_collaborators[i], users[k]) == 0) {
                (void)json_array_append_new(names, shape_text(users[k]));
                break;
            }
        }
    }
    return names;
}
