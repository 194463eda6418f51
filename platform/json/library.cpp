// Boost.JSON itself. Of Debian's archive the linker can only take all or nothing; compiled here,
// what is never called stays out of the binary.

#include <boost/json/src.hpp>
