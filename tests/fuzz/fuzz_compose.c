/* Bytes as a Compose file: it is refused with a reason, or resolves to a project that prints. */
#include <stddef.h>
#include <stdint.h>

#include "client/source/compose/compose.h"
#include "client/source/compose/parts.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* No file is inside this directory, so the input cannot make the reader open one. */
    const struct compose_request request = {.directory = "/nonexistent", .confined = true};
    struct fly_error error = {.status = FLY_OK};
    struct compose_reader r = {.request = &request,
                               .variables = json_pack("{s:s}", "A", "1"),
                               .unset = json_object(),
                               .open_arguments = json_object(),
                               .warnings = json_array(),
                               .error = &error};
    json_t *documents = compose_parse(&r, "f", size > 0 ? (const char *)data : "", size);
    const struct compose_document all = {json_pack("{s:s}", "name", "p"), json_object()};
    bool ok = documents != NULL;

    for (size_t i = 0; ok && i < json_array_size(documents); i++) {
        const json_t *pair = json_array_get(documents, i);
        const struct compose_document one = {json_array_get(pair, 0), json_array_get(pair, 1)};
        ok = !json_is_object(one.values) || compose_settle(&r, &one, false);
        ok = ok && compose_normalize(&r, &one);
        if (ok) {
            compose_merge(&all, &one);
        }
    }
    ok = ok && compose_resolve(&r, &all, NULL) && compose_check_references(&r, &all) &&
         compose_settle(&r, &all, true);
    FLY_CHECK(ok || error.text[0] != '\0');
    if (ok) {
        json_t *printable = compose_printable(&(struct compose_project){.config = all.values});
        FLY_CHECK(printable != NULL);
        json_decref(printable);
    }
    json_t *const owned[] = {documents, all.values, all.origins,     r.variables,
                             r.unset,   r.warnings, r.open_arguments};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(owned); i++) {
        json_decref(owned[i]);
    }
    return 0;
}
