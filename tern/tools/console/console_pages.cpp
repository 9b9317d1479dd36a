#include "tern/tools/console/console_pages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "tern/tools/console/node_documents.hpp"
#include "tern/tools/console/page.hpp"  // what stands in page/
#include "tern/tools/console/peers.hpp"
#include "tern/tools/console/status_route.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools::console {
namespace {

using observe::HttpAnswer;
using observe::HttpRequest;

constexpr std::string_view kDocuments = "/api/v1/";
constexpr std::size_t kMaxLength = 16 * 1024 * 1024;

observe::HttpAnswer document(const NodeDocuments& documents, std::string_view name) {
    const auto found = documents.make(name);
    if (!found) return {.status = 404, .body = "unknown document\n"};
    std::string text = to_line(*found) + "\n";
    if (text.size() > kMaxLength) {
        return {.status = 500,
                .body = fmt::format(
                    "{} is larger than 16 MiB; use the command-line tools instead\n", name)};
    }
    return {200, "application/json", std::move(text)};
}

struct PageFile {
    std::string_view path;
    std::string_view type;
    std::string_view text;
};

constexpr std::array<PageFile, 8> kPageFiles{{
    {"/", "text/html", text::console_html},
    {"/console.css", "text/css", text::console_css},
    {"/console.js", "text/javascript", text::console_js},
    {"/widgets.js", "text/javascript", text::widgets_js},
    {"/patch.js", "text/javascript", text::patch_js},
    {"/tables.js", "text/javascript", text::tables_js},
    {"/cluster_pages.js", "text/javascript", text::cluster_pages_js},
    {"/node_pages.js", "text/javascript", text::node_pages_js},
}};

observe::HttpAnswer page(std::string_view path) {
    const auto file = std::ranges::find(kPageFiles, path, &PageFile::path);
    if (file == kPageFiles.end()) return {.status = 404, .body = "page not found\n"};
    return {200, fmt::format("{}; charset=utf-8", file->type), std::string(file->text)};
}

observe::HttpServer::Handler local_pages(std::vector<std::string> directories,
                                         const platform::Platform& platform) {
    return [documents = std::make_shared<NodeDocuments>(std::move(directories), platform)](
               const observe::HttpRequest& request) {
        if (!request.path.starts_with(kDocuments)) return page(request.path);
        return document(*documents, request.path.substr(kDocuments.size()));
    };
}

}  // namespace

observe::HttpServer::Handler console_pages(std::vector<std::string> directories,
                                           const platform::Platform& platform) {
    return with_status(local_pages(std::move(directories), platform), Sampling::on_request,
                       platform);
}

observe::HttpServer::Handler standalone_console_pages(std::vector<std::string> directories,
                                                      const std::vector<std::string>& peers,
                                                      const platform::Platform& platform) {
    return with_status(with_peers(peers, local_pages(std::move(directories), platform), platform),
                       Sampling::continuous, platform);
}

}  // namespace tern::tools::console
