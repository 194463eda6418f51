tripod_library(json
  SOURCES canonical.cpp compare.cpp duplicates.cpp edit.cpp json.cpp library.cpp packed.cpp serialize.cpp skim.cpp
  DEPS tripod_base dep_boost_json)
