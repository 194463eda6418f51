import {startDashboard} from "./dashboard.js";

async function get(path) {
  const response = await fetch(`api/${path}`, {headers: {authorization: `Bearer ${location.hash.slice(1)}`}});
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

startDashboard({get});
