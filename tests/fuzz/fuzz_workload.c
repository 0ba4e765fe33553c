/*
 * Bytes as a workload. What workload_check accepts is within the bounds that keepers rely on, and
 * packed again it is accepted again.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/workload.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
static uint8_t packed[2 * WORKLOAD_BYTES_MAX];

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    struct fly_workload digest;
    struct fly_error error;

    if (workload_check((struct fly_bytes){data, size}, &arena, &w, &digest, &error) != FLY_OK) {
        FLY_CHECK(error.text[0] != '\0');
        return 0;
    }
    FLY_CHECK(size <= WORKLOAD_BYTES_MAX && w->port <= UINT16_MAX && workload_given(&digest));
    FLY_CHECK((w->n_command > 0 && w->command[0][0] != '\0') || w->useless != 0 ||
              workload_is_site(w));
    for (size_t i = 0; i < w->n_env; i++) {
        FLY_CHECK(w->env[i]->name[0] != '\0' && strchr(w->env[i]->name, '=') == NULL);
    }
    const char *health = workload_health(w);
    FLY_CHECK(strcmp(health, "none") == 0 || w->port != 0);
    struct fly_bytes again = {packed, fly__v1__workload__pack(w, packed)};
    FLY_CHECK(again.size <= size); /* nobody packs more tightly */
    FLY_CHECK(workload_check(again, &arena, &w, &digest, &error) == FLY_OK);
    return 0;
}
