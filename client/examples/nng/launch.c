/* cc -I. launch.c fly/v1/*.c google/protobuf/*.c -lnng -lprotobuf-c (protoc-c made these) */
#include <nng/nng.h>
#include <nng/protocol/reqrep0/req.h>
#include <stdio.h>
#include <string.h>

#include "fly/v1/edge.pb-c.h"
#include "fly/v1/nng.pb-c.h"

int main(int count, char *argv[count]) /* URL TOKEN KEY: a text that no other launch has */
{
    Fly__V1__LaunchRequest launch = FLY__V1__LAUNCH_REQUEST__INIT;
    Fly__V1__NngRequest call = FLY__V1__NNG_REQUEST__INIT;
    uint8_t body[512], request[4096], *answer = NULL;
    nng_socket edge;
    launch.region = "SIN", launch.cores = 1, launch.memory_bytes = 1000000000;
    launch.key = (ProtobufCBinaryData){strnlen(argv[3], 257), (uint8_t *)argv[3]};
    call.method = "fly.v1.Edge/Launch", call.token = argv[2];
    call.body = (ProtobufCBinaryData){fly__v1__launch_request__pack(&launch, body), body};
    size_t size = fly__v1__nng_request__pack(&call, request);
    if (nng_req0_open(&edge) || nng_dial(edge, argv[1], NULL, 0) ||
        nng_send(edge, request, size, 0) || nng_recv(edge, &answer, &size, NNG_FLAG_ALLOC))
        return 69;
    Fly__V1__NngReply *reply = fly__v1__nng_reply__unpack(NULL, size, answer);
    Fly__V1__LaunchReply *vm =
        fly__v1__launch_reply__unpack(NULL, reply->body.len, reply->body.data);
    return puts(reply->status ? reply->message : vm->vm->id) < 0 || reply->status;
}
