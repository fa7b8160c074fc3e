// Runs before anything is drawn: the chosen colours, links of earlier addresses, and what to do if the page was opened as a file.

try {
  const theme = localStorage.getItem("raftbox theme");
  if (theme) document.documentElement.dataset.theme = theme;
} catch {
  // Where nothing may be kept, the system decides.
}

// The sandbox was the first page once, and links to it still work. The name of a chapter is short, and has no value.
if (document.documentElement.dataset.page === "front" && /=|^#(crash|embed)$|.{20}/.test(location.hash)) location.replace(`sandbox.html${location.hash}`);

// A cluster in somebody else's page has no header of the site, not even while it loads.
if (/[#&]embed\b/.test(location.hash)) document.documentElement.dataset.embedded = "";

// The film that plays first is on its way before the script that shows it. Of a run that the address names nothing is known yet.
const plain = !location.hash || location.hash === "#crash";
if (!plain) document.documentElement.dataset.named = "";
const preload = (href) => document.head.append(Object.assign(document.createElement("link"), { rel: "preload", as: "fetch", crossOrigin: "anonymous", href }));
if (document.documentElement.dataset.page === "sandbox" && plain) preload("opening.json");

// So are the beats of a lesson. An old address has more parts, and can have a name that no file has.
const lesson = /^#lesson=([\w-]+)(&word=[^&]*)?$/.exec(location.hash);
if (document.documentElement.dataset.page === "lesson" && lesson) preload(/^(problem|summary)$/.test(lesson[1]) ? "lesson-frame.html" : `lessons/${lesson[1]}.json`);

if (location.protocol === "file:") {
  addEventListener("DOMContentLoaded", () => {
    const told = document.createElement("p");
    told.setAttribute("role", "alert");
    told.className = "as-file";
    told.textContent = "Browsers run no programs from a file that is opened like this. Run “raftbox serve” and open the address that it prints, or put this folder on any web server.";
    document.body.prepend(told);
  });
}
