// Tells whether others can open a link to this page.

/** Returns a warning if a link to this page works only on this machine. @param {{ protocol: string, hostname: string }} address */
export function localLinkNote({ protocol, hostname } = location) {
  if (protocol === "file:") return "This link is local: it needs this file. Send the file itself, or publish the page with “raftbox site”.";
  const isLocal = /(^|\.)localhost$|^127(\.\d+){3}$|^0\.0\.0\.0$|^\[::1?\]$/.test(hostname);
  return isLocal ? "This link is local: it works only on this computer. For links that everybody can open, publish the page with “raftbox site”." : undefined;
}
