export const MADE = '<!-- Made by `make docs`: change the source, not this page. -->';
