/*
 * Bytes as a workload with variables. What env_take_out accepts it takes apart whole: no variable
 * is left in the workload, and the agent reads all of them.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/env.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint8_t memory[ENV_ARENA_SIZE] __attribute__((aligned(16)));
static uint8_t other[ENV_ARENA_SIZE] __attribute__((aligned(16)));

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[ENV_KEY_SIZE];
    const struct env_launch launch = {.cluster_key = key, .subject = "ann"};
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    struct fly_arena second = fly_arena_over(other, sizeof other);
    const Fly__V1__Workload *w = NULL;
    struct fly_bytes workload;
    struct fly_bytes env;
    struct fly_error error;

    if (env_take_out((struct fly_bytes){data, size}, &launch, &arena, &workload, &env, &error) !=
        FLY_OK) {
        FLY_CHECK(error.text[0] != '\0');
        return 0;
    }
    FLY_CHECK(env.size <= ENV_BYTES_MAX && env_read(env, &second, &w, &error) == FLY_OK);
    for (size_t i = 0; i < w->n_env; i++) {
        FLY_CHECK(strcmp(w->env[i]->name, "PORT") == 0 ||
                  env_check_name(w->env[i]->name, &error) == FLY_OK);
        FLY_CHECK(i == 0 || strcmp(w->env[i - 1]->name, w->env[i]->name) < 0);
    }
    bool any = w->n_env > 0;
    FLY_CHECK(env_read(workload, &second, &w, &error) == FLY_OK);
    FLY_CHECK(w->n_env == 0 && (w->env_commitment.len != 0) == any);
    return 0;
}
