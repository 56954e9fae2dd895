// Fits tables and charts to a narrow screen, and scrolls to the word that the reader has searched for.

function fitTables() {
  for (const table of document.querySelectorAll('main table')) {
    const columns = [...table.querySelectorAll('thead th')].map((heading) => heading.textContent);
    for (const cell of table.querySelectorAll('td')) {
      if (cell.cellIndex > 0 && columns[cell.cellIndex]) {
        cell.dataset.column = columns[cell.cellIndex];
      }
    }
    table.classList.remove('stacked');
    table.classList.toggle('stacked', table.offsetWidth > table.parentElement.clientWidth + 1);
  }
}

// A result of the search leads to a heading, but the row of a long table can be far below that.
function showFirstMatch() {
  const heading = document.getElementById(decodeURIComponent(location.hash.slice(1)));
  const match = [...document.querySelectorAll('main mark')].find(
    (mark) => !heading || heading.compareDocumentPosition(mark) & Node.DOCUMENT_POSITION_FOLLOWING);
  if (match && match.getBoundingClientRect().bottom > innerHeight) {
    match.scrollIntoView({ block: 'center' });
  }
}

// A browser would break an option after its dashes.
for (const code of document.querySelectorAll('main :not(pre) > code')) {
  code.classList.toggle('short', code.textContent.length <= 24);
}
fitTables();
addEventListener('resize', fitTables);
addEventListener('load', () => {
  for (const chart of document.querySelectorAll('main img[src$=".svg"]')) {
    chart.classList.toggle('wide', chart.naturalWidth > 640);
  }
  fitTables();
  showFirstMatch();
});
