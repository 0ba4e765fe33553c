/* api_candidates - GET /v1/candidates: machines that probably have capacity for a VM. */
#include <string.h>

#include "dash/api/conditions.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

enum { CORES_MAX = 1024, COUNT_MAX = 1000, NUMBER_SIZE = 24 };

#define MEMORY_MIN UINT64_C(1000000)
#define MEMORY_MAX UINT64_C(64000000000000)

/* False: answered. */
static bool take_choices(struct http_call *call, const char *program, const char *packing,
                         Fly__V1__CandidatesRequest *request)
{
    request->program = strcmp(program, "true") == 0;
    if (!request->program && program[0] != '\0' && strcmp(program, "false") != 0) {
        api_refuse_input(call, "", "program must be true or false");
        return false;
    }
    if (strcmp(packing, "binpack") == 0) {
        request->packing = FLY__V1__PACKING__PACKING_BINPACK;
    } else if (packing[0] != '\0' && strcmp(packing, "spread") != 0) {
        api_refuse_input(call, "", "packing must be spread or binpack");
        return false;
    }
    return true;
}

void api_get_candidates(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__CandidatesRequest request = FLY__V1__CANDIDATES_REQUEST__INIT;
    char region[REGION_LIST_SIZE] = "";
    char cores[NUMBER_SIZE] = "";
    char memory[NUMBER_SIZE] = "";
    char count[NUMBER_SIZE] = "";
    char program[NUMBER_SIZE] = "";
    char packing[NUMBER_SIZE] = "";
    char arch[FLY_ARCH_SIZE] = "";
    char where[FLY_WHERE_SIZE] = "";
    const struct api_param params[] = {
        {"region", region, sizeof region},    {"cores", cores, sizeof cores},
        {"memory", memory, sizeof memory},    {"count", count, sizeof count},
        {"program", program, sizeof program}, {"packing", packing, sizeof packing},
        {"arch", arch, sizeof arch},          {"where", where, sizeof where}};
    uint64_t core_count = 0;
    uint64_t limit = 0;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "cores", cores, 1, CORES_MAX, &core_count) ||
        !api_param_number(call, "memory", memory, MEMORY_MIN, MEMORY_MAX, &request.memory_bytes) ||
        !api_param_number(call, "count", count, 1, COUNT_MAX, &limit) ||
        !take_choices(call, program, packing, &request) || !api_check_where(api, call, where)) {
        return;
    }
    if (cores[0] == '\0' || memory[0] == '\0') {
        api_refuse_input(call, "/v1/candidates?region=SIN&cores=4&memory=6000000000",
                         "%s is missing", cores[0] == '\0' ? "cores" : "memory");
        return;
    }
    request.region = region;
    request.arch = arch;
    request.where = where;
    request.cores = (uint32_t)core_count;
    request.count = (uint32_t)limit;
    api_forward(api, call, &rpc_edge_candidates, &request.base, shape_candidates);
}
