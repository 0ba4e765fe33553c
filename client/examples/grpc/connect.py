import atexit
import os
import threading
import grpc

address = os.environ.get("GRPC_EDGE", "127.0.0.1:7408")
if "FLYRPC_CA" in os.environ:  # the path of the cluster's tls-ca.pem
    with open(os.environ["FLYRPC_CA"], "rb") as ca:
        channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(ca.read()))
else:
    channel = grpc.insecure_channel(address)
auth = [("authorization", "Bearer " + os.environ["FLYRPC_TOKEN"])]


@atexit.register
def close():  # grpcio can deadlock if Python exits while its threads are still handling a stream
    channel.close()
    for thread in threading.enumerate():
        if thread.daemon:
            thread.join(5)
