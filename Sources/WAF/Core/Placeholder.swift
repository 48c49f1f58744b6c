// SwiftPM needs one file in each target. Delete this one with the first real file.
