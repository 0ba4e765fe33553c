#include "node/platform/runtime/keeper/private_net/service_names.h"

#include <strings.h>

json_t *service_of(const struct vm *vm)
{
    return json_object_get(vm->json, "service");
}

static bool is_name(const json_t *text, const char *name)
{
    return json_is_string(text) && strcasecmp(json_string_value(text), name) == 0;
}

bool service_answers_to(json_t *target, const json_t *asker, const char *name)
{
    const char *network = NULL;
    json_t *aliases = NULL;

    json_object_foreach(json_object_get(target, "networks"), network, aliases)
    {
        bool named = name == NULL || is_name(json_object_get(target, "process"), name);
        for (size_t i = 0; i < json_array_size(aliases) && !named; i++) {
            named = is_name(json_array_get(aliases, i), name);
        }
        if (named && json_object_get(json_object_get(asker, "networks"), network) != NULL) {
            return true;
        }
    }
    return false;
}

bool service_is_self(const struct vm *vm, const char *name)
{
    json_t *service = service_of(vm);

    return json_is_true(json_object_get(service, "replica")) &&
           json_object_get(json_object_get(service, "links"), name) == NULL &&
           service_answers_to(service, service, name);
}
