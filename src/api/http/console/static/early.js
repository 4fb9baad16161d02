"use strict";

// What must happen before the page is drawn.

// Browsers refuse all requests of a page whose own address has a login in it, as in
// http://user:password@host/. They have noted the login by now, so the page works without it there.
const address = new URL(document.baseURI);
if (address.username || address.password) {
  address.username = "";
  address.password = "";
  location.replace(address);
}

// Set any later, the other colours would flash up first.
try {
  const theme = localStorage.getItem("theme");
  if (theme) document.documentElement.dataset.theme = theme;
} catch {
  // A browser that keeps nothing for pages follows the system.
}
