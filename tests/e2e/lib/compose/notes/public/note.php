<?php
// Stores a note as a file, which nginx then serves without PHP.
$word = basename($_GET['word']);
$directory = fopen(__DIR__ . '/notes', 'r');
$file = fopen(__DIR__ . "/notes/$word", 'w');
if (!$file || !fwrite($file, $word) || !fsync($file) || !fsync($directory)) {
    http_response_code(500);
    exit;
}
echo "stored $word";
