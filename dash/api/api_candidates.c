/* api_candidates - GET /v1/candidates: machines that probably have capacity for a VM. */
#include <string.h>

#include "dash/api/conditions.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { CORES_MAX = 1024, COUNT_MAX = 1000, NUMBER_SIZE = 24, TIME_SIZE = 64 };

#define MEMORY_MIN UINT64_C(1000000)
#define MEMORY_MAX UINT64_C(64000000000000)

/* False: answered. */
static bool take_flag(struct http_call *call, const char *name, const char *text,
                      protobuf_c_boolean *out)
{
    *out = strcmp(text, "true") == 0;
    if (!*out && text[0] != '\0' && strcmp(text, "false") != 0) {
        api_refuse_input(call, "", "%s must be true or false", name);
        return false;
    }
    return true;
}

/* False: answered. */
static bool take_packing(struct http_call *call, const char *packing,
                         Fly__V1__CandidatesRequest *request)
{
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
    char whole[NUMBER_SIZE] = "";
    char devices[DEVICE_COUNTS_SIZE] = "";
    char starts[TIME_SIZE] = "";
    char ends[TIME_SIZE] = "";
    char ttl[TIME_SIZE] = "";
    const struct api_param params[] = {{"region", region, sizeof region},
                                       {"cores", cores, sizeof cores},
                                       {"memory", memory, sizeof memory},
                                       {"count", count, sizeof count},
                                       {"program", program, sizeof program},
                                       {"packing", packing, sizeof packing},
                                       {"arch", arch, sizeof arch},
                                       {"where", where, sizeof where},
                                       {"whole_machine", whole, sizeof whole},
                                       {"devices", devices, sizeof devices},
                                       {"starts_at", starts, sizeof starts},
                                       {"ends_at", ends, sizeof ends},
                                       {"ttl", ttl, sizeof ttl}};
    uint64_t ttl_ms = 0;
    uint64_t core_count = 0;
    uint64_t limit = 0;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "cores", cores, 1, CORES_MAX, &core_count) ||
        !api_param_number(call, "memory", memory, MEMORY_MIN, MEMORY_MAX, &request.memory_bytes) ||
        !api_param_number(call, "count", count, 1, COUNT_MAX, &limit) ||
        !take_flag(call, "program", program, &request.program) ||
        !take_flag(call, "whole_machine", whole, &request.whole_machine) ||
        !api_param_exact_time(call, "starts_at", starts, &request.starts_at_ms) ||
        !api_param_exact_time(call, "ends_at", ends, &request.ends_at_ms) ||
        !api_param_time(call, "ttl", ttl, &ttl_ms) || !take_packing(call, packing, &request) ||
        !api_check_where(call, where)) {
        return;
    }
    if (ttl[0] != '\0' && ends[0] != '\0') {
        api_refuse_input(call, "", "give either ttl or ends_at");
        return;
    }
    if (ttl[0] != '\0') {
        request.ends_at_ms =
            (starts[0] != '\0' ? request.starts_at_ms : fly_clock_wall_ms()) + (int64_t)ttl_ms;
    }
    request.whole_machine = request.whole_machine || (starts[0] != '\0' && whole[0] == '\0');
    if (devices[0] != '\0' && !request.whole_machine) { /* the defaults of a launch */
        request.memory_bytes = memory[0] != '\0' ? request.memory_bytes : MEMORY_MIN;
        request.reserved_memory_bytes = cores[0] != '\0' ? 0 : request.memory_bytes;
        core_count = cores[0] != '\0' ? core_count : 1;
    } else if (!request.whole_machine && starts[0] == '\0' &&
               (cores[0] == '\0' || memory[0] == '\0')) {
        api_refuse_input(call, "/v1/candidates?region=SIN&cores=4&memory=6000000000",
                         "%s is missing", cores[0] == '\0' ? "cores" : "memory");
        return;
    }
    request.region = region;
    request.arch = arch;
    request.where = where;
    request.devices = devices;
    request.cores = (uint32_t)core_count;
    request.count = (uint32_t)limit;
    api_forward(api, call, &rpc_edge_candidates, &request.base, shape_candidates);
}
