// Forwards from an old address of the manual. `web/build/src/manual/moved.rs` writes a link for each old anchor.
// The first link leads to the page as a whole. It serves all other anchors, such as those of a table's rows.
{
  const item = document.getElementById(location.hash.slice(1))?.closest(".moved li") ?? document.querySelector(".moved li");
  const link = item?.querySelector("a");
  if (link) location.replace(link.href);
}
