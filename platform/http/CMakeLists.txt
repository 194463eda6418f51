tripod_library(http
  SOURCES
    body.cpp client_stream.cpp connection.cpp gzip.cpp in_process.cpp message.cpp network_transport.cpp
    happy_eyeballs.cpp server.cpp server_stream.cpp
    v1/client.cpp v1/format.cpp v1/parser.cpp v1/server.cpp
    v2/client.cpp v2/server.cpp v2/session.cpp
  DEPS tripod_base tripod_os tripod_async tripod_quota dep_nghttp2 dep_llhttp dep_zlib)
